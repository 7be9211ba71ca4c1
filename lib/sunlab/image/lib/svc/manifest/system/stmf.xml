<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<service_bundle type='manifest' name='sunlab:stmf'>

<service name='system/stmf' type='service' version='1'>

	<create_default_instance enabled='false'/>
	<single_instance/>

	<dependency name='filesystem_local' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/filesystem/local:default'/>
	</dependency>

	<exec_method type='method' name='start' exec='/usr/sbin/stmfadm sunlab-method stmf %m' timeout_seconds='600'/>
	<exec_method type='method' name='stop' exec='/usr/sbin/stmfadm sunlab-method stmf %m' timeout_seconds='600'/>

	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>

	<template>
		<common_name><loctext xml:lang='C'>STMF</loctext></common_name>
	</template>
</service>

<service name='network/iscsi/target' type='service' version='1'>

	<create_default_instance enabled='false'/>
	<single_instance/>

	<dependency name='network' grouping='require_any' restart_on='error' type='service'>
		<service_fmri value='svc:/milestone/network'/>
	</dependency>

	<dependency name='stmf' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/stmf:default'/>
	</dependency>

	<exec_method type='method' name='start' exec='/usr/sbin/stmfadm sunlab-method iscsi %m' timeout_seconds='600'/>
	<exec_method type='method' name='stop' exec='/usr/sbin/stmfadm sunlab-method iscsi %m' timeout_seconds='600'/>

	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>

	<template>
		<common_name><loctext xml:lang='C'>iscsi target</loctext></common_name>
	</template>
</service>

</service_bundle>
