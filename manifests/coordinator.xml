<?xml version="1.0"?>
<!DOCTYPE service_bundle SYSTEM "/usr/share/lib/xml/dtd/service_bundle.dtd.1">
<!-- sundogd. It runs as a child of svc.startd, which restarts it at once if it dies, without running the stop method. -->
<service_bundle type='manifest' name='sundog:coordinator'>
<service name='system/sundog/coordinator' type='service' version='1'>
	<create_default_instance enabled='false'/>
	<single_instance/>
	<dependency name='failfast' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/sundog/failfast:default'/>
	</dependency>
	<dependency name='filesystem' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/filesystem/local:default'/>
	</dependency>
	<dependency name='network' grouping='require_all' restart_on='none' type='service'>
		<service_fmri value='svc:/milestone/network:default'/>
	</dependency>
	<!-- When the host shuts down, the replication service must outlast the coordinator, to send the groups' last writes. -->
	<dependency name='replication' grouping='optional_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/sundog/replication:default'/>
	</dependency>
	<!-- When the host shuts down, svc:/network/iscsi/initiator and the network must outlast this service. -->
	<dependency name='shutdown-order' grouping='optional_all' restart_on='none' type='service'>
		<service_fmri value='svc:/system/sundog/shutdown-order:default'/>
	</dependency>
	<exec_method type='method' name='start' exec='/lib/svc/method/sundogd' timeout_seconds='0'/>
	<!-- On SIGTERM the coordinator first stops this node's groups, and waits for groups that are in use. If svc.startd killed
	     the coordinator, the host would be reset. Failfast ends a shutdown that hangs; see protection.shutdown.
	     The method itself waits, instead of being :kill. While svc.startd waits for a contract, another event for that instance
	     blocks all services, so the groups would never stop. The method uses no file of Sundog, which a downgrade could remove.
	     The coordinator's commands get the signal only after it has ended, because it needs their results. -->
	<exec_method type='method' name='stop' exec='/sbin/sh -c "kill %{restarter/start_pid}; while kill -0 %{restarter/start_pid} 2>/dev/null; do sleep 0.1; done; /usr/bin/pkill -TERM -c %{restarter/contract}; exit 0"' timeout_seconds='86400'/>
	<property_group name='general' type='framework'>
		<propval name='action_authorization' type='astring' value='solaris.sundog.configure'/>
	</property_group>
	<property_group name='startd' type='framework'>
		<propval name='duration' type='astring' value='child'/>
	</property_group>
	<stability value='Evolving'/>
	<template>
		<common_name><loctext xml:lang='C'>Sundog coordinator</loctext></common_name>
		<documentation><manpage title='sundogd' section='8' manpath='/usr/share/man'/></documentation>
	</template>
</service>
</service_bundle>
