<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- sundog-replicad. The coordinator enables it temporarily while this node has a zfs-replica resource. -->
<service_bundle type='manifest' name='sundog:replication'>
<service name='system/sundog/replication' type='service' version='1'>
	<create_default_instance enabled='false'/>
	<single_instance/>
	<dependency name='filesystem' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/filesystem/local:default'/>
	</dependency>
	<!-- When the host shuts down, svc:/network/iscsi/initiator and the network must outlast this service. -->
	<dependency name='shutdown-order' grouping='optional_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/sundog/shutdown-order:default'/>
	</dependency>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-replicad' timeout_seconds='0'/>
	<exec_method type='method' name='stop' exec=':kill' timeout_seconds='30'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.sundog.configure'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='child'/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog replication</loctext></common_name>
		<documentation><manpage title='sundogd' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
