<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/zfs-replica.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-zfs-replica'>
<service name='system/sundog/resource/zfs-replica' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource zfs-replica start group=%{sundog/group} resource=%{sundog/resource} dataset=%{sundog/dataset} every=%{sundog/every} max_loss=%{sundog/max_loss} link=%{sundog/link} limit=%{sundog/limit}' timeout_seconds='1800'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource zfs-replica stop group=%{sundog/group} resource=%{sundog/resource} dataset=%{sundog/dataset} every=%{sundog/every} max_loss=%{sundog/max_loss} link=%{sundog/link} limit=%{sundog/limit}' timeout_seconds='1800'/>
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
		<propval name='every' type='astring' value=''/>
		<propval name='max_loss' type='astring' value=''/>
		<propval name='link' type='astring' value=''/>
		<propval name='limit' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog replicated ZFS dataset</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
