// SPDX-License-Identifier: Apache-2.0
#include "syslog_source.hpp"

constexpr sluice::Code kSyslogSourceCodes[] = {
    {"syslog.connections", sluice::CodeKind::kRetry,
     "syslog_source cannot accept more connections. Raise `max_connections` or the open-file limit."},
    {"syslog.dropped", sluice::CodeKind::kRetry,
     "The kernel dropped UDP messages, or a stop cut a backlog off. For UDP, raise net.core.rmem_max and `queue_bytes`. The counter "
     "datagrams_dropped counts them. At a stop, TCP senders get half a second to disconnect, or up to 10 seconds within "
     "`shutdown_deadline` while they have a backlog."},
    {"syslog.listen", sluice::CodeKind::kRetry, "The syslog port is in use or privileged, or `address` does not belong to this host."},
    {"syslog.rejected", sluice::CodeKind::kInvalidInput,
     "A syslog sender's TLS settings or certificate do not match those of the connector."},
    {"syslog.tls", sluice::CodeKind::kInvalidInput,
     "syslog_source cannot load a TLS file. Check that the files are readable PEM and belong together. `sluice reload` loads a renewed "
     "certificate."},
    {"syslog.truncated", sluice::CodeKind::kInvalidInput,
     "A syslog message exceeded `max_message_bytes`, and only its start was stored. Raise it, and run `sluice connector acknowledge`."},
};

SLUICE_PLUGIN("syslog_source", SLUICE_SDK_VERSION, sluice::syslog_source::SyslogSource);
SLUICE_CODES(kSyslogSourceCodes);
