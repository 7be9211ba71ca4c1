<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/iscsi-target.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-iscsi-target'>
<service name='system/sundog/resource/iscsi-target' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource iscsi-target start group=%{sundog/group} resource=%{sundog/resource} target=%{sundog/target} volumes=%{sundog/volumes,} initiators=%{sundog/initiators} sync=%{sundog/sync} volumes_below=%{sundog/volumes_below} host_groups=%{sundog/host_groups} chap_secret_file=%{sundog/chap_secret_file} chap_user=%{sundog/chap_user}' timeout_seconds='300'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource iscsi-target stop group=%{sundog/group} resource=%{sundog/resource} target=%{sundog/target} volumes=%{sundog/volumes,} initiators=%{sundog/initiators} sync=%{sundog/sync} volumes_below=%{sundog/volumes_below} host_groups=%{sundog/host_groups} chap_secret_file=%{sundog/chap_secret_file} chap_user=%{sundog/chap_user}' timeout_seconds='300'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
		<propval name='target' type='astring' value=''/>
		<propval name='volumes' type='astring' value=''/>
		<propval name='initiators' type='astring' value=''/>
		<propval name='sync' type='astring' value=''/>
		<propval name='volumes_below' type='astring' value=''/>
		<propval name='host_groups' type='astring' value=''/>
		<propval name='chap_secret_file' type='astring' value=''/>
		<propval name='chap_user' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog iSCSI target</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
