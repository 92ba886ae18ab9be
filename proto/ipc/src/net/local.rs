//! Recognizes the addresses of this host.

use std::io::ErrorKind;
use std::net::{IpAddr, UdpSocket};

/// Whether an address belongs to this host. No packet is sent.
///
/// With `net.ipv4.ip_nonlocal_bind`, any address can be bound, but the kernel has no route from a
/// foreign address. Listing the interfaces would need a netlink socket, which a sandbox may deny.
pub fn is_local_address(address: IpAddr) -> bool {
    let Ok(socket) = UdpSocket::bind((address, 0)) else { return false };
    // Older kernels report the missing route as an invalid argument.
    !socket.local_addr().and_then(|own| socket.connect(own)).is_err_and(|error| {
        matches!(error.kind(), ErrorKind::NetworkUnreachable | ErrorKind::InvalidInput)
    })
}
