// SPDX-License-Identifier: Apache-2.0
// The codes of the listeners whose Profile has the default prefix, for SLUICE_CODES.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice::listeners {

inline constexpr Code kListenerCodes[] = {
    {"listener.connections", CodeKind::kRetry,
     "The source cannot accept more connections. Raise `max_connections` or the open-file limit."},
    {"listener.dropped", CodeKind::kRetry,
     "Messages without acknowledgements were lost: the kernel dropped UDP datagrams, or a stop cut a backlog off. For UDP, raise "
     "net.core.rmem_max and `queue_bytes`. For a stop, check `shutdown_deadline`. Then run `sluice connector acknowledge`."},
    {"listener.listen", CodeKind::kRetry, "The port is in use or privileged, or `address` does not belong to this host."},
    {"listener.rejected", CodeKind::kInvalidInput,
     "The source closed a connection, because the sender's TLS settings do not match, its key is wrong, its input is not in the protocol, "
     "or a frame "
     "exceeds a limit. The text names the sender and the cause."},
    {"listener.silent", CodeKind::kRetry,
     "A sender has connected but sent nothing. It may be idle, or wait for a handshake that the source is not set to start."},
    {"listener.tls", CodeKind::kInvalidInput,
     "The source cannot load a TLS file. Check that the files are readable PEM and belong together. `sluice reload` loads a renewed "
     "certificate."},
};

}  // namespace sluice::listeners
