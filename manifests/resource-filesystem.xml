<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/filesystem.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-filesystem'>
<service name='system/sundog/resource/filesystem' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource filesystem start group=%{sundog/group} resource=%{sundog/resource} device=%{sundog/device} mountpoint=%{sundog/mountpoint} fstype=%{sundog/fstype} options=%{sundog/options} repair=%{sundog/repair}' timeout_seconds='7200'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource filesystem stop group=%{sundog/group} resource=%{sundog/resource} device=%{sundog/device} mountpoint=%{sundog/mountpoint} fstype=%{sundog/fstype} options=%{sundog/options} repair=%{sundog/repair}' timeout_seconds='600'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
		<propval name='device' type='astring' value=''/>
		<propval name='mountpoint' type='astring' value=''/>
		<propval name='fstype' type='astring' value=''/>
		<propval name='options' type='astring' value=''/>
		<propval name='repair' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog file system on a shared disk</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
