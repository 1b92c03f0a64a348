// SPDX-License-Identifier: Apache-2.0
#include "parallel_copy.hpp"

#include <algorithm>
#include <iterator>
#include <thread>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr std::size_t kParallelTableBytesMin = 8U << 20U;
constexpr Duration kParallelLoginTime{3'000};  // the session's transaction is idle meanwhile
constexpr Duration kParallelAllLoginsTime{8'000};
constexpr Duration kParallelReconnectDelay{30'000};

// A repeated row must be identical to the first, and nothing may reject it or act on it.
constexpr const char* kToleratesRepeats = R"(
    SELECT FROM pg_class c WHERE oid = to_regclass($1) AND relkind = 'r' AND NOT relhastriggers
      AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND (indisunique OR indisexclusion))
      AND (SELECT count(*) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '') = $2)";

// A tunnel or a proxy has a port of its own.
constexpr const char* kIsOnThisMachine =
    "SELECT coalesce(inet_client_addr() = inet_server_addr() AND inet_server_port()::text = $1 AND host(inet_server_addr()) = $2, $2 = '')";

void put_copy_data(Connection& connection, std::string_view data) {
  connection.require(PQputCopyData(connection.get(), data.data(), static_cast<int>(data.size())) == 1);
}

void put_copy_end(Connection& connection, std::string_view trailer) {
  put_copy_data(connection, trailer);
  connection.require(PQputCopyEnd(connection.get(), nullptr) == 1);
  connection.flush();
}

// Returns whether `step` has failed.
template <typename Step>
bool is_refused(const Context& context, Step step) {
  try {
    step();
    return false;
  } catch (const OutcomeError& error) {
    context.throw_if_cancelled();
    context.log(LogLevel::kDebug, fmt::format("copying on fewer connections: {}", error.what()));
    return true;
  }
}

}  // namespace

bool ParallelCopy::is_large(const std::string& table) const {
  const auto counted = bytes_.find(table);
  return counted != bytes_.end() && counted->second > kParallelTableBytesMin;
}

bool ParallelCopy::count(const std::string& table, std::size_t block_bytes) {
  if (config_.jobs <= 1 || is_large(table)) return false;
  bytes_[table] += block_bytes;
  return is_large(table);
}

void ParallelCopy::expect(std::size_t columns) {
  is_suitable_.reset();
  if (table_.empty() || (others_.empty() && !may_connect())) return;
  is_suitable_ = std::make_shared<bool>(false);
  sql_.enqueue(kToleratesRepeats, {table_, std::to_string(columns)},
               [result = is_suitable_](const Rows& rows) { *result = !rows.empty(); });
}

void ParallelCopy::connect() {
  auto jobs = static_cast<std::size_t>(config_.jobs);
  // The daemon needs the other half of the cores.
  if (sql_.read(kIsOnThisMachine, {PQport(sql_.get()), PQhostaddr(sql_.get())}).flag(0, 0))
    jobs = std::min<std::size_t>(jobs, std::thread::hardware_concurrency() / 2);
  // A full session pool accepts a login, but never responds.
  ConnectionConfig impatient = config_;
  impatient.timeout = impatient.connect_timeout = std::min(config_.connect_timeout, kParallelLoginTime);
  const auto open = [&] {
    Connection other(impatient, context_, Connection::Kind::kSql, sql_.same_server());
    const int version = PQserverVersion(other.get());
    other.query(session_setup(Workload::kSink, version) + session_setup(Workload::kMirror, version));
    other.set_timeout(config_.timeout);
    others_.push_back(std::move(other));
  };
  const std::uint64_t deadline = deadline_after(context_, kParallelAllLoginsTime);
  while (others_.size() + 1 < jobs && context_.monotonic_ns() < deadline) {
    if (is_refused(context_, open)) break;
  }
  connect_at_ns_ = deadline_after(context_, kParallelReconnectDelay);
}

void ParallelCopy::begin(const std::string& statement, std::string_view header) {
  const std::shared_ptr<bool> is_suitable = std::exchange(is_suitable_, nullptr);
  is_spread_ = is_suitable && *is_suitable && !table_.empty();
  if (is_spread_) {
    if (may_connect()) connect();
    // A waiting lock could queue behind a statement that waits for the session.
    const std::string start = fmt::format("BEGIN; LOCK TABLE ONLY {} IN ROW EXCLUSIVE MODE NOWAIT; {}", table_, statement);
    others_.remove_if([&](Connection& other) { return is_refused(context_, [&] { other.send(start); }); });
  }
  sql_.send(statement);
  sql_.finish();
  put_copy_data(sql_, header);
  if (!is_spread_) return;
  others_.remove_if([&](Connection& other) { return is_refused(context_, [&] { other.finish(); }); });
  for (Connection& other : others_) put_copy_data(other, header);
}

void ParallelCopy::send(std::string_view chunk) {
  const auto turn = static_cast<std::ptrdiff_t>(is_spread_ ? chunks_++ % (others_.size() + 1) : 0);
  Connection& connection = turn == 0 ? sql_ : *std::next(others_.begin(), turn - 1);
  put_copy_data(connection, chunk);
  connection.flush();
}

// The session's response shows that it still had the offset's lock when the others had locked the table. A successor's TRUNCATE or key
// therefore waits for their commits.
void ParallelCopy::finish(std::string_view trailer) {
  put_copy_end(sql_, trailer);
  if (is_spread_) {
    for (Connection& other : others_) put_copy_end(other, trailer);
  }
  sql_.finish();
  if (!is_spread_) return;
  for (Connection& other : others_) other.finish();
  for (Connection& other : others_) other.send("COMMIT");
  for (Connection& other : others_) other.finish();
  is_spread_ = false;
}

void ParallelCopy::close() {
  others_.clear();
  connect_at_ns_ = 0;
  is_spread_ = false;
}

}  // namespace sluice::postgres
