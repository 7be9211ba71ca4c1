<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/smb-share.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-smb-share'>
<service name='system/sundog/resource/smb-share' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource smb-share start group=%{sundog/group} resource=%{sundog/resource} path=%{sundog/path} name=%{sundog/name} options=%{sundog/options}' timeout_seconds='600'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource smb-share stop group=%{sundog/group} resource=%{sundog/resource} path=%{sundog/path} name=%{sundog/name} options=%{sundog/options}' timeout_seconds='600'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
		<propval name='path' type='astring' value=''/>
		<propval name='name' type='astring' value=''/>
		<propval name='options' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog SMB share</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
