"""The decisions that differ between requests: application route, conditional calls and address.

Each draw depends only on the request's key, so variants of a scenario see the same requests. This
module is compiled only for scenarios that need it; see `lazy_units`.
"""

from netsim.network.linux.conntrack.address_lists import LISTED, read_entry
from netsim.network.linux.conntrack.layout import balancer_at, conntrack_state_at
from netsim.simulation.dataplane.handlers.application.attempt import get_url_route_handler
from netsim.simulation.dataplane.handlers.application.clients.requests import start_downstream_call
from netsim.simulation.dataplane.handlers.engine.draws import draw_uniform
from netsim.simulation.dataplane.handlers.engine.registry import event
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.randomness.random_streams import PROBABILITY_FIXED_POINT_SCALE
from netsim.simulation.dataplane.tables import NEVER, ClientRow, RunState
from netsim.simulation.dataplane.tables.ids import AttemptId, ClientId

URL_ROUTE_CHOICE_RANDOM_KEY = hash_name("route")
CALL_SHARE_RANDOM_KEY = hash_name("share")
NEAREST_ADDRESS_RANDOM_KEY = hash_name("nearest address")


def draw_uniform_int(run: RunState, key: int, purpose_key: int, index: int = 0) -> int:
    """Draw a reproducible random integer below `PROBABILITY_FIXED_POINT_SCALE`.

    `key` identifies the simulated object, such as a request, `purpose_key` says what the number is
    for, and `index` distinguishes repeated draws.
    """
    return int(draw_uniform(run, key, purpose_key, index) * PROBABILITY_FIXED_POINT_SCALE)


@event(unit="route_choice")
def draw_url_route_index(run: RunState, client_id: ClientId, key: int) -> int:
    """Draw which URL route of its target a request calls, and return the route's index.

    Routes are weighted by their share of the traffic. `key` is the request's random seed.
    """
    client = run.clients[client_id]
    steps = draw_uniform_int(run, key, URL_ROUTE_CHOICE_RANDOM_KEY)
    for number in range(client.call.url_route_count):
        if steps < run.int_lists[client.call.url_route_weights_offset + number]:
            return client.call.url_route_index + number
    return client.call.url_route_index + client.call.url_route_count - 1


@event(unit="route_choice")
def select_nearest_address(run: RunState, attempt_id: AttemptId, default_index: int) -> int:
    """Return the index of the address in a DNS answer that the client connects to.

    A glibc client prefers the addresses that share the longest prefix with its own IP address (RFC
    6724, rule 9), so one of those is chosen at random. Other clients get `default_index`.
    """
    attempt = run.attempts[attempt_id]
    client = run.clients[attempt.client_id]
    reach = run.reaches[client.resolver.reach_id]
    tables = conntrack_state_at(run.conntrack_tables_address)
    if (
        not run.backend_policies[client.backend_policy_id].prefers_nearest_address
        or reach.source_address == 0
    ):
        return default_index
    records = balancer_at(tables, reach.dns_address_list_id)
    best_suffix_bits = int(NEVER)
    nearest_count = 0
    for position in range(records.dest_count):
        address, _, state = read_entry(tables, records, position)
        bits = (address ^ reach.source_address).bit_length()
        if state == LISTED and bits <= best_suffix_bits:
            nearest_count = nearest_count + 1 if bits == best_suffix_bits else 1
            best_suffix_bits = bits
    draw = draw_uniform_int(run, attempt.entity_key, NEAREST_ADDRESS_RANDOM_KEY)
    to_skip = draw * nearest_count // PROBABILITY_FIXED_POINT_SCALE
    answer_index = 0
    for position in range(records.dest_count):
        address, _, state = read_entry(tables, records, position)
        if state == LISTED:
            if (address ^ reach.source_address).bit_length() == best_suffix_bits:
                to_skip -= 1
            if to_skip < 0:
                return answer_index
            answer_index += 1
    return default_index


def draw_whether_call_is_made(run: RunState, key: int, client: ClientRow) -> bool:
    """Decide at random whether a request makes an optional call to another service.

    `client` describes the call, and `key` is the request's random seed. The call and each group of
    calls that contains it have a probability (`share`), and all of these draws must succeed. All
    calls in a group get the same result for that group's draw.
    """
    for number in range(client.call.call_condition_count):
        offset = client.call.call_condition_list_offset + 2 * number
        steps = draw_uniform_int(run, key, CALL_SHARE_RANDOM_KEY, run.int_lists[offset])
        if steps >= run.int_lists[offset + 1]:
            return False
    return True


@event(unit="route_choice")
def decide_conditional_call(run: RunState, attempt_id: AttemptId, call_index: int) -> bool:
    """Decide at random whether a server calls another service while it handles a request.

    `call_index` is the call's position among the server's calls. A call whose response the server
    does not wait for is started here.

    Returns:
        True if the call is to be made and the request must wait for its response.
    """
    attempt = run.attempts[attempt_id]
    client_id = get_url_route_handler(run, attempt_id).first_downstream_call_client_id + call_index
    client = run.clients[client_id]
    if not draw_whether_call_is_made(run, attempt.entity_key, client):
        return False
    if not client.call.is_async:
        return True
    if run.settings.max_call_depth and attempt.call_depth + 1 >= run.settings.max_call_depth:
        return False
    for call_repetition_index in range(
        client.call.calls_per_request - 1, -1, -1
    ):  # Operations run in reverse order of pushing.
        start_downstream_call(
            run,
            attempt_id,
            client_id,
            call_index,
            call_repetition_index,
            waits_for_response=False,
        )
    return False
