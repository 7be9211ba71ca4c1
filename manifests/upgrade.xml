<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- pkg disables this service during an upgrade, which suspends the node's groups. Its start then compiles missing byte
     code while the old daemons run, restarts them, and resumes the groups. -->
<service_bundle type='manifest' name='sundog:upgrade'>
<service name='system/sundog/upgrade' type='service' version='1'>
	<create_default_instance enabled='true'/>
	<single_instance/>
	<dependency name='filesystem' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/filesystem/minimal:default'/>
	</dependency>
	<dependency name='manifests' grouping='optional_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/manifest-import:default'/>
	</dependency>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-upgrade start' timeout_seconds='1800'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-upgrade stop' timeout_seconds='300'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.sundog.configure'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog package upgrade</loctext></common_name>
		<documentation><manpage title='sundog' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
