<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- The web console, configured by /etc/sundog/console.yaml. No service depends on it. It drops root privileges itself. -->
<service_bundle type='manifest' name='sundog:console'>
<service name='system/sundog/console' type='service' version='1'>
	<create_default_instance enabled='false'/>
	<single_instance/>
	<dependency name='filesystem' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/filesystem/local:default'/>
	</dependency>
	<dependency name='network' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/milestone/network:default'/>
	</dependency>
	<!-- The method returns when the port is open, so an invalid configuration leads to maintenance and shows in svcs -x. -->
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-console' timeout_seconds='180'/>
	<exec_method type='method' name='stop' exec=':kill' timeout_seconds='60'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.sundog.configure'/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog web console</loctext></common_name>
		<documentation><manpage title='sundogd' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
