<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/hostname.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-hostname'>
<service name='system/sundog/resource/hostname' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource hostname start group=%{sundog/group} resource=%{sundog/resource} name=%{sundog/name} server=%{sundog/server} address=%{sundog/address} key_file=%{sundog/key_file} ttl=%{sundog/ttl}' timeout_seconds='120'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource hostname stop group=%{sundog/group} resource=%{sundog/resource} name=%{sundog/name} server=%{sundog/server} address=%{sundog/address} key_file=%{sundog/key_file} ttl=%{sundog/ttl}' timeout_seconds='60'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
		<propval name='name' type='astring' value=''/>
		<propval name='server' type='astring' value=''/>
		<propval name='address' type='astring' value=''/>
		<propval name='key_file' type='astring' value=''/>
		<propval name='ttl' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog DNS name</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
