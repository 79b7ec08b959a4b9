# The progress of `netsim plan --load`, and why it has no plan.
today: Searching for today's max load
trimming: Leaving out what is not needed
verifying: Verifying the plan with a plain run
highest: Searching for the highest load that can be reached
step: Searching for the max load after step {{ number }} of {{ total }}
failures: Simulating the worst failure, before and after
missed: no change was found that meets {{ threshold }}
event: '{% if reason %}{{ reason.rstrip(".") }}. {% endif %}{{ advice }}'
