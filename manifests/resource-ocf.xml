<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/ocf.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-ocf'>
<service name='system/sundog/resource/ocf' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource ocf start group=%{sundog/group} resource=%{sundog/resource} agent=%{sundog/agent} params=%{sundog/params} secrets=%{sundog/secrets} zone=%{sundog/zone} depth=%{sundog/depth} timeout=%{sundog/timeout} stop_timeout=%{sundog/stop_timeout} instance=%{sundog/instance} validate=%{sundog/validate} promotable=%{sundog/promotable} shell=%{sundog/shell}' timeout_seconds='600'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource ocf stop group=%{sundog/group} resource=%{sundog/resource} agent=%{sundog/agent} params=%{sundog/params} secrets=%{sundog/secrets} zone=%{sundog/zone} depth=%{sundog/depth} timeout=%{sundog/timeout} stop_timeout=%{sundog/stop_timeout} instance=%{sundog/instance} validate=%{sundog/validate} promotable=%{sundog/promotable} shell=%{sundog/shell}' timeout_seconds='600'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
		<propval name='agent' type='astring' value=''/>
		<propval name='params' type='astring' value=''/>
		<propval name='secrets' type='astring' value=''/>
		<propval name='zone' type='astring' value=''/>
		<propval name='depth' type='astring' value=''/>
		<propval name='timeout' type='astring' value=''/>
		<propval name='stop_timeout' type='astring' value=''/>
		<propval name='instance' type='astring' value=''/>
		<propval name='validate' type='astring' value=''/>
		<propval name='promotable' type='astring' value=''/>
		<propval name='shell' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog OCF resource agent</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
