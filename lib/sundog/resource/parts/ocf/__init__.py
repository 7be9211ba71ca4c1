"""The parts of the resource type ocf, which follows the OCF Resource Agent API 1.1 and the conventions of Pacemaker."""
