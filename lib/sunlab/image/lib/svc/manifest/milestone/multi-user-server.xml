<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<service_bundle type='manifest' name='sunlab:multi-user-server'>

<service name='milestone/multi-user-server' type='service' version='1'>

	<create_default_instance enabled='true'/>
	<single_instance/>

	<dependency name='multi-user' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/milestone/multi-user'/>
	</dependency>

	<exec_method type='method' name='start' exec='/sbin/rc3' timeout_seconds='1800'/>
	<exec_method type='method' name='stop' exec=':true' timeout_seconds='0'/>

	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='transient'/>
	</property_group>

	<stability value='Unstable'/>

	<template>
		<common_name><loctext xml:lang='C'>multi-user plus exports milestone</loctext></common_name>
		<documentation><manpage title='init' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>

</service_bundle>
