<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- One name for all services of a cluster node: svcadm enable -r sundog, svcadm disable sundog. -->
<service_bundle type='manifest' name='sundog'>
<service name='system/sundog' type='service' version='1'>
	<create_default_instance enabled='false'/>
	<single_instance/>
	<dependency name='parts' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/sundog/failfast:default'/>
		<service_fmri value='svc:/system/sundog/coordinator:default'/>
		<service_fmri value='svc:/system/sundog/monitor:default'/>
	</dependency>
	<dependency name='upgrade' grouping='optional_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/sundog/upgrade:default'/>
	</dependency>
	<exec_method type='method' name='start' exec=':true' timeout_seconds='0'/>
	<!-- Stopping can take long: the coordinator first moves this node's groups away, and waits for groups that are in use. -->
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog' timeout_seconds='0'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.sundog.configure'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog</loctext></common_name>
		<documentation><manpage title='sundog' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
