<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- sundog-monitord. The coordinator enables it only once, at its first start on a host. If disabled later, it stays disabled. -->
<service_bundle type='manifest' name='sundog:monitor'>
<service name='system/sundog/monitor' type='service' version='1'>
	<create_default_instance enabled='false'/>
	<single_instance/>
	<dependency name='filesystem' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/filesystem/local:default'/>
	</dependency>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-monitord' timeout_seconds='0'/>
	<exec_method type='method' name='stop' exec=':kill' timeout_seconds='30'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.sundog.configure'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='child'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='begun' type='boolean' value='false'/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog monitor</loctext></common_name>
		<documentation><manpage title='sundogd' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
