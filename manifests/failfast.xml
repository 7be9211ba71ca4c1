<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- sundog-failfast. It resets this host if the coordinator does not extend the deadline in time. -->
<service_bundle type='manifest' name='sundog:failfast'>
<service name='system/sundog/failfast' type='service' version='1'>
	<create_default_instance enabled='false'/>
	<single_instance/>
	<dependency name='filesystem' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/filesystem/minimal:default'/>
	</dependency>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-failfast' timeout_seconds='0'/>
	<!-- When the service is disabled, failfast keeps enforcing its deadlines until no group is active on this host.
	     svc.startd must keep working meanwhile, so the method itself waits, instead of being :kill; see coordinator.xml. -->
	<exec_method type='method' name='stop' exec='/sbin/sh -c "/usr/bin/pkill -TERM -c %{restarter/contract} || kill %{restarter/start_pid}; while kill -0 %{restarter/start_pid} 2>/dev/null; do sleep 0.1; done"' timeout_seconds='0'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.sundog.configure'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='child'/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog failfast</loctext></common_name>
		<documentation><manpage title='sundogd' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
