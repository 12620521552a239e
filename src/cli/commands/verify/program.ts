/**
 * The Python script of the `verify` Job. It prints one JSON line for each step: `{step, ok, seconds, message}`.
 * Before it exits, it deletes the OpenStack resources that it created and those that earlier runs left behind.
 */
export const smokeTestScript = `import hashlib, json, os, re, signal, sys, time
import openstack

mark = 'openstack-verify-'
name = f'{mark}{int(time.time())}-{os.environ["HOSTNAME"][-5:]}'
wanted = json.loads(os.environ['WANTED'])
cloud = openstack.connect(app_name='kubectl-openstack', api_timeout=30)
failed = False
made = {}


under_way, ended = 0, False
send = cloud.session.request


def stop(number, frame):
    global ended
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    ended = True
    leave()


def leave():
    """Not before a request has its answer: what it makes would come after all was taken away."""
    global ended
    if ended and not under_way:
        ended = False
        sys.exit('The test was terminated.')


def request(*arguments, **named):
    global under_way
    under_way += 1
    try:
        return send(*arguments, **named)
    finally:
        under_way -= 1
        leave()


cloud.session.request = request


def told(error, service=None):
    """In a line, with the address that was asked, and of a broken connection only how it broke."""
    text = ' '.join(str(error).split()) or type(error).__name__
    text = re.sub(r': HTTPConnectionPool.*?(\\[Errno [^\\'")]+|Read timed out).*', r': \\1', text)
    if service is None or type(error) is Exception or 'http' in text:
        return text
    return f'{text} ({reached(service)})'


def reached(service):
    """Where the catalog has it, and how it answers there."""
    url = cloud.session.get_endpoint(service_type=service, interface='internal')
    try:
        return f'{url} returns HTTP {cloud.session.get(url, authenticated=False, raise_exc=False).status_code}'
    except Exception as error:
        return told(error)


def step(what, do, service=None, needs=()):
    global failed
    if any(need not in made for need in needs):
        return
    began = time.monotonic()
    try:
        ok, said = True, do()
        made[what] = True
    except Exception as error:
        ok, said, failed = False, told(error, service), True
    tell(what, ok, began, said)


def tell(what, ok, began, said):
    print(json.dumps({'step': what, 'ok': ok, 'seconds': round(time.monotonic() - began, 1), 'message': said}), flush=True)


def types():
    return {service['type'] for service in cloud.service_catalog}


def token():
    try:
        cloud.authorize()
    except Exception as error:
        if '401' not in str(error):
            raise
        raise Exception(f'Keystone rejected the password in {wanted["password"]} (HTTP 401)')
    there = types()
    lacks = [each for each in wanted['services'] if each not in there]
    if lacks:
        raise Exception(f'The catalog has no entry for {", ".join(lacks)}')
    return f'Catalog entries: {", ".join(sorted(there))}'


def image():
    data = os.urandom(1 << 20)
    made['its image'] = cloud.image.create_image(name, data=data, disk_format='raw', container_format='bare', allow_duplicates=True)
    back = cloud.image.download_image(made['its image']).content
    if hashlib.sha256(back).digest() != hashlib.sha256(data).digest():
        raise Exception(f'The downloaded image ({len(back)} bytes) differs from the uploaded image ({len(data)} bytes)')
    return 'Uploaded and downloaded a 1 MiB image'


def network():
    network = cloud.network.create_network(name=name)
    cloud.network.create_subnet(name=name, network_id=network.id, ip_version=4, cidr='192.0.2.0/24')
    made['its port'] = cloud.network.create_port(name=name, network_id=network.id)
    return f'Created a port with the address {made["its port"].fixed_ips[0]["ip_address"]}'


def silent():
    """Which programs that a server needs Nova has not heard of for a minute."""
    up = {each.binary for each in cloud.compute.services() if each.state == 'up'}
    lost = [each for each in ('nova-scheduler', 'nova-conductor', 'nova-compute') if each not in up]
    way = ' (nova-compute reports through RabbitMQ and nova-conductor)' if 'nova-compute' in lost else ''
    return f'no heartbeat in the last minute from {", ".join(lost)}{way}' if lost else ''


def server():
    flavor = cloud.compute.create_flavor(name=name, ram=64, vcpus=1, disk=0)
    port = made.get('its port')
    networks = [{'port': port.id}] if port else 'none'
    server = cloud.compute.create_server(name=name, image_id=made['its image'].id, flavor_id=flavor.id, networks=networks)
    began = time.monotonic()
    while server.status != 'ACTIVE':
        waited = time.monotonic() - began
        if server.status == 'ERROR':
            said = (server.fault or {}).get('message') or 'Nova reports ERROR without a fault message'
            raise Exception(f'{said} ({silent() or reached("placement")})')
        # One that has only just begun is not heard of yet.
        lost = silent() if waited > 20 else ''
        if lost or waited > 240:
            raise Exception(f'The instance is still in status {server.status} after {waited:.0f} s{lost and ": "}{lost}')
        time.sleep(1)
        server = cloud.compute.get_server(server.id)
    return f'The instance is ACTIVE on {server.hypervisor_hostname or server.compute_host}'


def volume():
    volume = cloud.block_storage.create_volume(name=name, size=1)
    cloud.block_storage.wait_for_status(volume, 'available', ['error'], wait=120)
    return 'Created a 1 GiB volume'


def ours(each):
    """Of this run, or of one that is over and could not take it away."""
    if not (each.name or '').startswith(mark):
        return False
    began = each.name[len(mark):].split('-')[0]
    return each.name == name or (began.isdigit() and int(began) < wanted['over'])


def gone(server):
    cloud.compute.delete_server(server)
    cloud.compute.wait_for_delete(server, wait=120)


def clean():
    """Each kind after what uses it; a service that the cloud has not is none of its."""
    there = types()
    every = [
        ('compute', lambda: cloud.compute.servers(all_projects=True), gone),
        ('compute', lambda: cloud.compute.flavors(is_public=None), lambda one: cloud.compute.delete_flavor(one)),
        ('image', lambda: cloud.image.images(), lambda one: cloud.image.delete_image(one)),
        ('network', lambda: cloud.network.ports(), lambda one: cloud.network.delete_port(one)),
        ('network', lambda: cloud.network.networks(), lambda one: cloud.network.delete_network(one)),
        ('volumev3', lambda: cloud.block_storage.volumes(), lambda one: cloud.block_storage.delete_volume(one)),
    ]
    count, left = 0, {}
    for service, listed, delete in every:
        if service not in there:
            continue
        try:
            for one in [each for each in listed() if ours(each)]:
                delete(one)
                count += 1
        except Exception as error:
            left.setdefault(service, told(error, service))
    if left:
        raise Exception('; '.join(f'{service}: {why}' for service, why in left.items()))
    return f'Deleted {count} test resources'


signal.signal(signal.SIGTERM, stop)
try:
    step('token', token)
    if 'token' in made:
        step('image', image, 'image')
        step('network', network, 'network')
        step('server', server, 'compute', needs=['image'])
        if types() & {'block-storage', 'volumev3'}:
            step('volume', volume, 'volumev3')
finally:
    if 'token' in made:
        step('clean', clean)
sys.exit(1 if failed else 0)
`;
