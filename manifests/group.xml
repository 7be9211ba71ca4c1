<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- A failover group: online when all its resources are. The coordinator adds the instances. -->
<service_bundle type='manifest' name='sundog:group'>
<service name='system/sundog/group' type='service' version='1'>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundog-resource group start group=%{sundog/group} resource=%{sundog/resource}' timeout_seconds='60'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/sundog-resource group stop group=%{sundog/group} resource=%{sundog/resource}' timeout_seconds='60'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.smf.manage.sundog'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>
	<property_group name='sundog' type='application'>
		<propval name='group' type='astring' value=''/>
		<propval name='resource' type='astring' value=''/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog failover group</loctext></common_name>
		<documentation><manpage title='sundog' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
