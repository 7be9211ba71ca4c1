<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- Written by pkg/generate; see docs/reference/resources/vnic.md. The coordinator adds instances. -->
<service_bundle type='manifest' name='sundog:resource-vnic'>
<service name='system/sundog/resource/vnic' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource vnic start group=%{sundog/group} resource=%{sundog/resource} vnic=%{sundog/vnic} over=%{sundog/over} mac=%{sundog/mac} vlan=%{sundog/vlan}' timeout_seconds='120'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource vnic stop group=%{sundog/group} resource=%{sundog/resource} vnic=%{sundog/vnic} over=%{sundog/over} mac=%{sundog/mac} vlan=%{sundog/vlan}' timeout_seconds='120'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
		<propval name='vnic' type='astring' value=''/>
		<propval name='over' type='astring' value=''/>
		<propval name='mac' type='astring' value=''/>
		<propval name='vlan' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog virtual network interface</loctext></common_name>
		<documentation><manpage title='sundog-cluster.yaml' section='5' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
