"""Operations that take several requests to a coordinator. The command and the console both run them.

A procedure makes a plan, which changes nothing, and then carries out that plan. Its caller shows the plan and obtains
the confirmation. The coordinator checks the rights for each request, and records it in the journal.
"""
