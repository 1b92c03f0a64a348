// SPDX-License-Identifier: Apache-2.0
#include "replication_stream.hpp"

#include <poll.h>

#include <algorithm>
#include <array>
#include <condition_variable>

#include <fmt/format.h>

#include "catalog/catalog.hpp"
#include "pgoutput.hpp"

namespace sluice::postgres {
namespace {

constexpr std::size_t kBurstMessages = 64;
constexpr Duration kBurstPause{2};
constexpr Duration kReplyInterval{5'000};

}  // namespace

ReplicationStream::ReplicationStream(const CdcConfig& config, const Context& context, const Connection::Options& server,
                                     std::uint64_t start_lsn)
    : context_(context), connection_(config, context, Workload::kLongRead, Connection::Kind::kReplication, server) {
  if (holds_unchecked_text(connection_)) connection_.query("SET client_encoding = SQL_ASCII");
  const Duration timeout(connection_.query("SELECT setting FROM pg_settings WHERE name = 'wal_sender_timeout'").number(0, 0));
  const Duration interval = std::clamp(timeout / 4, Duration(100), kReplyInterval);
  connection_.query(fmt::format("START_REPLICATION SLOT {} LOGICAL {} (proto_version '1', publication_names {})", quote(config.slot),
                                format_lsn(start_lsn), quote(quote(config.publication), '\'')));
  connection_.watch().expect_heartbeats();
  heartbeat_ = std::jthread([this, interval](const std::stop_token& stop) {
    std::condition_variable_any timer;
    std::unique_lock lock(mutex_);
    for (std::int64_t beat = 1; !timer.wait_for(lock, stop, interval, [&] { return stop.stop_requested(); }); ++beat) {
      send_status(/*request_reply=*/beat % (kReplyInterval / interval) == 0);
    }
  });
}

// The server sends each message on its own. A reader that sleeps instead of polling spares it a wake-up for each, and gets full batches.
std::optional<std::string_view> ReplicationStream::read(std::uint64_t deadline_ns, std::uint64_t gather_until_ns) {
  while (true) {
    if (const auto message = try_read()) {
      ++burst_;
      return message;
    }
    const std::uint64_t now = context_.monotonic_ns();
    if (burst_ >= kBurstMessages && now < gather_until_ns) {
      burst_ = 0;
      context_.wait_until_ns(deadline_after(context_, kBurstPause));
    } else if (now < deadline_ns) {
      connection_.wait(POLLIN, deadline_ns);
    } else {
      burst_ = 0;
      return std::nullopt;
    }
  }
}

std::optional<std::string_view> ReplicationStream::try_read() {
  const std::scoped_lock lock(mutex_);
  char* data = nullptr;
  int size = PQgetCopyData(connection_.get(), &data, /*async=*/1);
  if (size == 0) {
    // Reading the socket only when libpq has no complete message keeps its buffer small.
    connection_.require(PQconsumeInput(connection_.get()) == 1);
    size = PQgetCopyData(connection_.get(), &data, /*async=*/1);
  }
  message_.reset(data);
  if (size == -1) {
    connection_.next_result().check();
    throw ConnectorError("postgres.connection", "PostgreSQL ended the replication stream");
  }
  connection_.require(size >= 0);
  if (size == 0) {
    connection_.watch().begin_wait();
    return std::nullopt;
  }
  connection_.watch().end_wait();
  return std::string_view(data, static_cast<std::size_t>(size));
}

void ReplicationStream::confirm(std::uint64_t lsn) {
  const std::scoped_lock lock(mutex_);
  if (lsn <= confirmed_) return;
  confirmed_ = lsn;
  send_status();
}

void ReplicationStream::request_position() {
  const std::scoped_lock lock(mutex_);
  send_status(/*request_reply=*/true);
}

// A failure here surfaces in the next read.
void ReplicationStream::send_status(bool request_reply) {
  const std::uint64_t now = static_cast<std::uint64_t>(context_.wall_us()) - pgoutput::kPostgresEpochUs;
  std::array<char, 34> status{'r'};  // written, flushed and applied LSN, clock, reply flag
  std::size_t at = 1;
  for (const std::uint64_t field : {confirmed_, confirmed_, confirmed_, now}) {
    for (unsigned bits = 64; bits > 0; bits -= 8) status[at++] = static_cast<char>(field >> (bits - 8));
  }
  status.back() = static_cast<char>(request_reply);
  if (PQputCopyData(connection_.get(), status.data(), static_cast<int>(status.size())) == 1) PQflush(connection_.get());
}

}  // namespace sluice::postgres
