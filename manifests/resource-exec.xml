<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/exec.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-exec'>
<service name='system/sundog/resource/exec' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource exec start group=%{sundog/group} resource=%{sundog/resource} start=%{sundog/start} stop=%{sundog/stop} probe=%{sundog/probe} timeout=%{sundog/timeout} user=%{sundog/user} stop_timeout=%{sundog/stop_timeout} pidfile=%{sundog/pidfile} oneshot=%{sundog/oneshot} background=%{sundog/background} environment=%{sundog/environment} zone=%{sundog/zone} drill=%{sundog/drill}' timeout_seconds='600'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource exec stop group=%{sundog/group} resource=%{sundog/resource} start=%{sundog/start} stop=%{sundog/stop} probe=%{sundog/probe} timeout=%{sundog/timeout} user=%{sundog/user} stop_timeout=%{sundog/stop_timeout} pidfile=%{sundog/pidfile} oneshot=%{sundog/oneshot} background=%{sundog/background} environment=%{sundog/environment} zone=%{sundog/zone} drill=%{sundog/drill}' timeout_seconds='600'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='contract'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
		<propval name='start' type='astring' value=''/>
		<propval name='stop' type='astring' value=''/>
		<propval name='probe' type='astring' value=''/>
		<propval name='timeout' type='astring' value=''/>
		<propval name='user' type='astring' value=''/>
		<propval name='stop_timeout' type='astring' value=''/>
		<propval name='pidfile' type='astring' value=''/>
		<propval name='oneshot' type='astring' value=''/>
		<propval name='background' type='astring' value=''/>
		<propval name='environment' type='astring' value=''/>
		<propval name='zone' type='astring' value=''/>
		<propval name='drill' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog command</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
