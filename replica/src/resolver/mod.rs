//! Names of hosts, looked up without the C library.
//!
//! The binary is linked statically, and glibc's own look-up loads modules of the host's glibc for whatever
//! `nsswitch.conf` names: where that is another version, the process dies. So names are looked for in
//! `/etc/hosts` and asked of the servers in `/etc/resolv.conf`, both read anew each time: a peer that moved is
//! found.
//!
//! A query stays open for as long as glibc would wait for it, but holds nothing up: after a moment the next server, and
//! the next search domain, are asked as well. So a slow server is heard, and a silent one costs little.
//!
//! `hickory-resolver` 0.26 asks for the search domains one after the other. In the test
//! `a_slow_server_is_heard_behind_any_search_list` it would wait out its whole timeout at the silent one.

mod files;
mod message;

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UdpSocket};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use files::{Configuration, in_hosts};
use message::{Answer, Kind};

/// Until the next server, or the next search domain, is asked as well.
const NEXT_AFTER: Duration = Duration::from_millis(400);
/// Between repeated queries, once every server has been asked twice.
const REPEAT_AFTER: Duration = Duration::from_secs(1);
/// How long an address waits for the answer about a name that is earlier in the search list.
const EARLIER_NAME_MAX: Duration = Duration::from_secs(2);
/// How often each server is asked if all of them refuse.
const ATTEMPTS: usize = 2;

/// The addresses of a host, those of IPv4 first. A name without any is an error.
pub async fn look_up(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    let found = match known(host) {
        Some(found) => found,
        None => {
            let hosts = std::fs::read_to_string("/etc/hosts").unwrap_or_default();
            match in_hosts(&hosts, host) {
                found if !found.is_empty() => found,
                _ => ask_all(host, &Configuration::of_machine()).await?,
            }
        }
    };
    Ok(found
        .into_iter()
        .map(|ip| SocketAddr::new(ip, port))
        .collect())
}

/// The first address of `host:port`, for an address to listen on. Blocks; a number needs no look-up.
pub fn look_up_blocking(text: &str) -> io::Result<SocketAddr> {
    if let Ok(address) = text.parse() {
        return Ok(address);
    }
    let parts = text.rsplit_once(':');
    let parts = parts.and_then(|(host, port)| Some((host.to_owned(), port.parse().ok()?)));
    let Some((host, port)) = parts else {
        return Err(io::Error::other("expected host:port"));
    };
    // A thread of its own: the caller may be part of a runtime.
    let looking = std::thread::Builder::new().spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        runtime.block_on(look_up(&host, port))
    })?;
    let found = looking
        .join()
        .map_err(|_| io::Error::other("the look-up failed"))??;
    Ok(found[0])
}

/// Numbers and the loopback name, which nobody is asked about.
fn known(host: &str) -> Option<Vec<IpAddr>> {
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    if let Ok(address) = bare.parse::<IpAddr>() {
        return Some(vec![address]);
    }
    let is_loopback = host.trim_end_matches('.').eq_ignore_ascii_case("localhost");
    is_loopback.then(|| vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()])
}

/// The addresses of the first name in the search list that has some.
async fn ask_all(host: &str, configuration: &Configuration) -> io::Result<Vec<IpAddr>> {
    let mut names = configuration.names_of(host).into_iter().enumerate();
    let (mut lookups, mut open) = (JoinSet::new(), BTreeSet::new());
    let mut failure = io::Error::new(io::ErrorKind::NotFound, format!("{host} has no address"));
    let mut best: Option<(usize, Vec<IpAddr>)> = None;
    let began = Instant::now();
    loop {
        let is_late = began.elapsed() >= EARLIER_NAME_MAX;
        let is_final = |(rank, _): &mut (usize, _)| is_late || open.range(..*rank).next().is_none();
        if let Some((_, found)) = best.take_if(is_final) {
            return Ok(found);
        }
        if let Some((rank, name)) = names.next().filter(|_| best.is_none()) {
            let configuration = configuration.clone();
            open.insert(rank);
            lookups.spawn(async move { (rank, ask_for(&name, &configuration).await) });
        }
        let (rank, answer) = match timeout(NEXT_AFTER, lookups.join_next()).await {
            Ok(Some(joined)) => joined?,
            Ok(None) => return Err(failure),
            Err(_) => continue,
        };
        open.remove(&rank);
        let is_better = best.as_ref().is_none_or(|(other, _)| rank < *other);
        match answer {
            Ok(found) if is_better && !found.is_empty() => best = Some((rank, found)),
            Ok(_) => {}
            Err(error) => failure = error,
        }
    }
}

/// Asks the servers in turn until one answers. No address is an answer too.
async fn ask_for(name: &str, configuration: &Configuration) -> io::Result<Vec<IpAddr>> {
    let (servers, by_tcp) = (&configuration.servers, configuration.is_tcp_only);
    let deadline = Instant::now() + configuration.timeout + NEXT_AFTER * servers.len() as u32;
    let (mut four, mut six) = (None, configuration.is_ipv4_only.then(Vec::new));
    let (mut queries, mut failure) = (JoinSet::new(), None);
    for (turn, &server) in (1..).zip(servers.iter().cycle()) {
        for (kind, answer) in [(Kind::A, &four), (Kind::Aaaa, &six)] {
            if answer.is_none() {
                let name = name.to_owned();
                queries
                    .spawn(async move { (kind, server, ask(&name, kind, server, by_tcp).await) });
            }
        }
        let is_repeated = turn >= ATTEMPTS * servers.len();
        let next = Instant::now()
            + if is_repeated {
                REPEAT_AFTER
            } else {
                NEXT_AFTER
            };
        while (four.is_none() || six.is_none())
            && let Ok(Some(joined)) = timeout_at(next.min(deadline), queries.join_next()).await
        {
            match joined? {
                (Kind::A, _, Ok(found)) => four = Some(found),
                (Kind::Aaaa, _, Ok(found)) => six = Some(found),
                (_, server, Err(error)) => {
                    failure = Some(io::Error::new(
                        error.kind(),
                        format!("{name}: {server}: {error}"),
                    ));
                }
            }
        }
        // Some servers never answer about one kind of address.
        let found: Vec<IpAddr> = four.iter().chain(&six).flatten().copied().collect();
        if !found.is_empty() || (four.is_some() && six.is_some()) {
            return Ok(found);
        }
        if Instant::now() >= deadline || (is_repeated && queries.is_empty()) {
            break;
        }
    }
    let silence = || {
        let message = format!(
            "{name}: no name server answered within {:?}",
            configuration.timeout
        );
        io::Error::new(io::ErrorKind::TimedOut, message)
    };
    four.ok_or_else(|| failure.unwrap_or_else(silence))
}

async fn ask(name: &str, kind: Kind, server: SocketAddr, by_tcp: bool) -> io::Result<Vec<IpAddr>> {
    let mut id = [0; 2];
    getrandom::fill(&mut id).map_err(io::Error::other)?;
    let question = message::question(id, name, kind)?;
    if !by_tcp && let Answer::Found(found) = by_datagram(&question, server).await? {
        return Ok(found);
    }
    by_stream(&question, server).await
}

async fn by_datagram(question: &[u8], server: SocketAddr) -> io::Result<Answer> {
    let any: IpAddr = match server.is_ipv4() {
        true => Ipv4Addr::UNSPECIFIED.into(),
        false => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(server).await?;
    socket.send(question).await?;
    let mut bytes = [0; 4_096];
    loop {
        let length = socket.recv(&mut bytes).await?;
        // What answers another question is passed over.
        if let Some(answer) = message::answer(&bytes[..length], question)? {
            return Ok(answer);
        }
    }
}

async fn by_stream(question: &[u8], server: SocketAddr) -> io::Result<Vec<IpAddr>> {
    let mut stream = TcpStream::connect(server).await?;
    let length = u16::try_from(question.len()).map_err(io::Error::other)?;
    stream.write_all(&length.to_be_bytes()).await?;
    stream.write_all(question).await?;
    let mut bytes = vec![0; usize::from(stream.read_u16().await?)];
    stream.read_exact(&mut bytes).await?;
    match message::answer(&bytes, question)? {
        Some(Answer::Found(found)) => Ok(found),
        _ => Err(io::Error::other("the response does not match the query")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const N2: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 7));

    /// Knows `n2.here` and `n6.here`, and says nothing of `silent`.
    fn answer(question: &[u8]) -> Option<Vec<u8>> {
        let asks = |name: &[u8]| question.windows(name.len()).any(|at| at == name);
        let is_four = question[question.len() - 3] == 1;
        let mut answer = question.to_vec();
        answer[2..4].copy_from_slice(&[0x81, 0x80]);
        if asks(b"\x02n2\x04here\0") && is_four {
            answer[7] = 1;
            answer.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, 10, 0, 0, 7]);
        } else if asks(b"\x02n6\x04here\0") && !is_four {
            answer[7] = 1;
            answer.extend([0xc0, 12, 0, 28, 0, 1, 0, 0, 0, 9, 0, 16]);
            answer.extend(Ipv6Addr::LOCALHOST.octets());
        } else if !asks(b"\x04here\0") {
            answer[3] = 0x83;
        }
        (!asks(b"silent")).then_some(answer)
    }

    /// Answers after `delay`, and loses its first answer with an IPv6 address.
    async fn server(delay: Duration) -> SocketAddr {
        let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        let (address, socket) = (socket.local_addr(), std::sync::Arc::new(socket));
        tokio::spawn(async move {
            let (mut bytes, mut has_lost) = ([0; 512], false);
            while let Ok((length, from)) = socket.recv_from(&mut bytes).await {
                let Some(answer) = answer(&bytes[..length]) else {
                    continue;
                };
                if answer.ends_with(&Ipv6Addr::LOCALHOST.octets())
                    && !std::mem::replace(&mut has_lost, true)
                {
                    continue;
                }
                let socket = socket.clone();
                tokio::spawn(async move {
                    tokio::time::sleep(delay).await;
                    socket.send_to(&answer, from).await.ok();
                });
            }
        });
        address.expect("an address")
    }

    fn asking(server: SocketAddr, text: &str) -> Configuration {
        let mut configuration = Configuration::read(&format!("options timeout:30\n{text}"), "");
        configuration.servers = vec![server];
        configuration
    }

    #[tokio::test]
    async fn a_name_is_asked_for_with_its_domains_and_a_silent_server_is_given_up() {
        let mut configuration = asking(server(Duration::ZERO).await, "search nowhere here");
        let found = ask_all("n2", &configuration).await.expect("an address");
        assert_eq!(found, [N2]);
        let found = ask_all("n6", &configuration).await.expect("asked again");
        assert_eq!(found, [IpAddr::from(Ipv6Addr::LOCALHOST)]);
        let unknown = ask_all("n3.nowhere", &configuration)
            .await
            .expect_err("unknown");
        assert_eq!(unknown.kind(), io::ErrorKind::NotFound, "{unknown}");
        configuration.timeout = Duration::ZERO;
        let silent = ask_all("silent.", &configuration)
            .await
            .expect_err("silence");
        assert_eq!(silent.kind(), io::ErrorKind::TimedOut, "{silent}");
    }

    #[tokio::test]
    async fn a_slow_server_is_heard_behind_any_search_list() {
        let slow = server(Duration::from_secs(2)).await;
        let configuration = asking(slow, "search a silent c\noptions ndots:5");
        assert_eq!(
            ask_all("n2.here", &configuration)
                .await
                .expect("an address"),
            [N2]
        );
    }

    #[tokio::test]
    async fn with_no_aaaa_only_ipv4_addresses_are_asked_for() {
        let configuration = asking(server(Duration::ZERO).await, "options no-aaaa");
        let unknown = ask_all("n6.here", &configuration)
            .await
            .expect_err("only IPv6");
        assert_eq!(unknown.kind(), io::ErrorKind::NotFound, "{unknown}");
    }

    #[tokio::test]
    async fn with_use_vc_a_server_needs_no_udp() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a port");
        let configuration = asking(listener.local_addr().expect("an address"), "options use-vc");
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let mut question = vec![0; stream.read_u16().await?.into()];
                stream.read_exact(&mut question).await?;
                let answer = answer(&question).expect("not silent");
                stream.write_u16(answer.len() as u16).await?;
                stream.write_all(&answer).await?;
            }
            io::Result::Ok(())
        });
        assert_eq!(
            ask_all("n2.here", &configuration)
                .await
                .expect("an address"),
            [N2]
        );
    }

    #[tokio::test]
    async fn numbers_and_localhost_ask_nobody() {
        for (host, address) in [
            ("127.0.0.1", "127.0.0.1:7"),
            ("[::1]", "[::1]:7"),
            ("LOCALHOST", "127.0.0.1:7"),
        ] {
            let found = look_up(host, 7).await.expect(host);
            assert_eq!(found[0], address.parse().expect("an address"));
        }
        for text in ["localhost", "localhost:x", ""] {
            assert!(look_up_blocking(text).is_err(), "{text}");
        }
        assert!(
            look_up_blocking("localhost:7")
                .expect("loopback")
                .ip()
                .is_loopback()
        );
    }
}
