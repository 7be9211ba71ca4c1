<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- As on illumos, only milestone/multi-user depends on it, so it starts late and stops early. -->
<service_bundle type='manifest' name='sunlab:iscsi-initiator'>

<service name='network/iscsi/initiator' type='service' version='1'>

	<create_default_instance enabled='true'/>
	<single_instance/>

	<dependency name='network' grouping='require_any' restart_on='error' type='service'>
		<service_fmri value='svc:/milestone/network'/>
	</dependency>
	<dependent name='iscsi-initiator_multi-user' grouping='optional_all' restart_on='none'>
		<service_fmri value='svc:/milestone/multi-user'/>
	</dependent>

	<exec_method type='method' name='start' exec='/lib/svc/method/iscsi-initiator %m' timeout_seconds='600'/>
	<exec_method type='method' name='stop' exec='/lib/svc/method/iscsi-initiator %m' timeout_seconds='600'/>

	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>

	<stability value='Unstable'/>

	<template>
		<common_name><loctext xml:lang='C'>iSCSI initiator</loctext></common_name>
	</template>
</service>

</service_bundle>
