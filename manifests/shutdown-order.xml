<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- At a shutdown, keeps services of the host running until the coordinator and the replication service have stopped. -->
<service_bundle type='manifest' name='sundog:shutdown-order'>
<service name='system/sundog/shutdown-order' type='service' version='1'>
	<create_default_instance enabled='true'/>
	<single_instance/>
	<!-- A shutdown follows every entity of a dependency, but the first one alone satisfies require_any. So no start waits for
	     the others: a node must vote while its initiator hangs, and a coordinator that cannot restart gets its host reset.
	     On the coordinator itself, this dependency would make "svcadm enable -r" ask the operator to choose one. -->
	<dependency name='host-services' grouping='require_any' restart_on='none' type='service'>
		<service_fmri value='svc:/system/filesystem/minimal:default'/>
		<!-- Quorum disks, disk heartbeats, SCSI keys and the last round of a replica. -->
		<service_fmri value='svc:/network/iscsi/initiator:default'/>
		<!-- Heartbeats, witnesses, fence devices and floating addresses. -->
		<service_fmri value='svc:/milestone/network:default'/>
		<service_fmri value='svc:/milestone/name-services:default'/>
		<service_fmri value='svc:/network/ipmp:default'/>
		<service_fmri value='svc:/network/routing/route:default'/>
		<service_fmri value='svc:/network/routing/ndp:default'/>
	</dependency>
	<exec_method type='method' name='start' exec=':true' timeout_seconds='0'/>
	<exec_method type='method' name='stop' exec=':true' timeout_seconds='0'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.sundog.configure'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog shutdown order</loctext></common_name>
		<documentation><manpage title='sundogd' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
