<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/apache.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-apache'>
<service name='system/sundog/resource/apache' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource apache start group=%{sundog/group} resource=%{sundog/resource} config=%{sundog/config} zone=%{sundog/zone} user=%{sundog/user} bin=%{sundog/bin} listen=%{sundog/listen} timeout=%{sundog/timeout} stop_timeout=%{sundog/stop_timeout}' timeout_seconds='600'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource apache stop group=%{sundog/group} resource=%{sundog/resource} config=%{sundog/config} zone=%{sundog/zone} user=%{sundog/user} bin=%{sundog/bin} listen=%{sundog/listen} timeout=%{sundog/timeout} stop_timeout=%{sundog/stop_timeout}' timeout_seconds='600'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='contract'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
		<propval name='config' type='astring' value=''/>
		<propval name='zone' type='astring' value=''/>
		<propval name='user' type='astring' value=''/>
		<propval name='bin' type='astring' value=''/>
		<propval name='listen' type='astring' value=''/>
		<propval name='timeout' type='astring' value=''/>
		<propval name='stop_timeout' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog Apache HTTP Server</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
