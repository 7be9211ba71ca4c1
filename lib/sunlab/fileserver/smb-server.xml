<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<service_bundle type='manifest' name='sunlab:smb-server'>

<service name='network/smb/server' type='service' version='1'>

	<create_default_instance enabled='false'/>
	<single_instance/>

	<dependency name='network' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/milestone/network'/>
	</dependency>

	<exec_method type='method' name='start' exec='/usr/lib/sunlab/file-server smb start' timeout_seconds='60'/>
	<exec_method type='method' name='stop' exec='/usr/lib/sunlab/file-server smb stop %{restarter/contract}' timeout_seconds='60'/>

	<stability value='Unstable'/>

	<template>
		<common_name><loctext xml:lang='C'>SMB server</loctext></common_name>
	</template>
</service>

</service_bundle>
