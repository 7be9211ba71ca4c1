<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/dataset.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-dataset'>
<service name='system/sundog/resource/dataset' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource dataset start group=%{sundog/group} resource=%{sundog/resource} dataset=%{sundog/dataset} mountpoint=%{sundog/mountpoint} quota=%{sundog/quota}' timeout_seconds='600'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource dataset stop group=%{sundog/group} resource=%{sundog/resource} dataset=%{sundog/dataset} mountpoint=%{sundog/mountpoint} quota=%{sundog/quota}' timeout_seconds='600'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
		<propval name='dataset' type='astring' value=''/>
		<propval name='mountpoint' type='astring' value=''/>
		<propval name='quota' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog ZFS dataset</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
