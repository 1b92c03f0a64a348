// SPDX-License-Identifier: Apache-2.0
#include "server/binlog_stream.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::uint8_t kDumpCommand = 18;
constexpr std::uint8_t kDumpGtidCommand = 30;
constexpr std::uint64_t kFirstEventOffset = 4;
constexpr std::size_t kReadAheadBytes = 1U << 20U;
constexpr Duration kStreamSilenceMax{60'000};

// Any checksum name shows that the client reads checksums. NONE leaves it off the one event that precedes the format description.
std::unique_ptr<Connection> connect_as_replica(const Server& server) {
  auto connection = server.connect(kStreamSilenceMax);
  connection->query(
      "SET @master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', @master_heartbeat_period = 250000000, "
      "@source_heartbeat_period = 250000000, @mariadb_slave_capability = 4");
  return connection;
}

// The replica id 0 ends the dump at the end of the log.
void request_file(Connection& connection, std::string_view file, std::uint64_t offset, std::uint64_t replica_id) {
  std::string body;
  append_little(offset, 4, body);
  append_little(replica_id == 0 ? 1 : 0, 2, body);
  append_little(replica_id, 4, body);
  connection.send_command(kDumpCommand, body.append(file));
}

void request_after(Connection& connection, const GtidSet& gtids, std::uint64_t replica_id) {
  if (connection.is_mariadb()) {
    connection.query("SET @slave_gtid_strict_mode = 1, @slave_connect_state = " + connection.literal(gtids.text()));
    return request_file(connection, "", kFirstEventOffset, replica_id);
  }
  const std::string set = gtids.wire_format();
  std::string body;
  append_little(replica_id == 0 ? 1 : 0, 2, body);
  append_little(replica_id, 4, body);
  append_little(0, 4, body);  // no file name
  append_little(kFirstEventOffset, 8, body);
  append_little(set.size(), 4, body);
  connection.send_command(kDumpGtidCommand, body + set);
}

std::optional<std::string_view> read_event(Connection& connection) {
  try {
    const std::string_view packet = connection.read_packet();
    return packet.starts_with('\0') ? std::optional(packet.substr(1)) : std::nullopt;
  } catch (const mysql::ServerError& error) {
    // With ON the server sends no transaction that lacks a GTID, and with OFF none that has one.
    const std::string_view text = error.what();
    if (error.number() != ER_MASTER_FATAL_ERROR_READING_BINLOG || text.find("GTID_MODE = O") == std::string_view::npos) throw;
    const char* const mode = text.find("GTID_MODE = ON") != std::string_view::npos ? "ON" : "OFF";
    throw ConnectorError(
        "mysql.setup", fmt::format("the server does not send the transactions from before gtid_mode became {}", mode),
        {.hint = fmt::format("Run SET GLOBAL gtid_mode = {0}_PERMISSIVE. Set it to {0} again when the connector has caught up.", mode)});
  }
}

bool denies_dump(const mysql::ServerError& error) {
  return error.number() == ER_SPECIFIC_ACCESS_DENIED_ERROR || error.number() == ER_ACCESS_DENIED_ERROR;
}

// Returns the bookmark of the file's first event.
Bookmark check_place(Server& server, const std::string& file, std::int64_t offset) {
  try {
    const auto replay = BinlogReplay::at(server, file, offset);
    std::optional<BinlogEvent> event = replay->next();
    while (event && !std::holds_alternative<FormatEvent>(event->content)) event = replay->next();
    if (event) return {.file = file, .offset = kFirstEventOffset, .check = check_of(*event)};
  } catch (const mysql::ServerError& error) {
    if (denies_dump(error)) server.throw_missing_grant();
    if (error.number() != ER_MASTER_FATAL_ERROR_READING_BINLOG) throw;
    throw_position_lost(fmt::format("the server cannot send the transactions after {}:{}: {}", file, offset, error.what()));
  }
  throw_position_lost(fmt::format("the binary log {} is empty", file));
}

// Debezium's offset can name the BEGIN of a transaction that it has sent in part, which is one event after the transaction's start.
std::int64_t transaction_start(const Server& server, const Bookmark& place) {
  const auto replay = BinlogReplay::at(server, place.file, kFirstEventOffset);
  std::int64_t begin = 0;
  std::int64_t end = kFirstEventOffset;
  while (end < place.offset) {
    const std::optional<BinlogEvent> event = replay->next();
    if (!event) break;
    if (event->end == 0) continue;
    begin = std::holds_alternative<GtidEvent>(event->content) ? event->start : 0;
    end = event->end;
  }
  if (end != place.offset) throw_position_lost(fmt::format("the binary log has no event at {}:{}", place.file, place.offset));
  return begin != 0 ? begin : end;
}

// The same file and offset mean other transactions on another server, and after a reset or a restore.
void check_file_history(Server& server, const Position& position, const std::string& server_name) {
  const Bookmark& last = position.last;
  if (position.offset == 0 && (server_name != server.name() || last.file.empty())) {
    throw ConnectorError("mysql.setup", fmt::format("the position is a GTID set, but gtid_mode is {}", server.variable("gtid_mode")),
                         {.hint = "Check the address, or turn GTIDs on. To start over, raise `generation` and remove `start_position`."});
  }
  if (server_name != server.name()) {
    throw_position_lost(fmt::format("the position {}:{} is of server {}, and this is server {}; only GTIDs continue on another server",
                                    last.file, position.offset, server_name, server.name()));
  }
  check_place(server, last.file, std::max(position.offset, last.offset));
  if (BinlogReplay::open(server, last)) return;
  throw_position_lost(fmt::format("the last event that the connector read is no longer at {}:{}, so the server was restored or reset",
                                  last.file, last.offset));
}

void check_not_purged(Server& server, const GtidSet& gtids) {
  const auto probe = connect_as_replica(server);
  try {
    request_after(*probe, gtids, 0);
    read_event(*probe);
  } catch (const mysql::ServerError& error) {
    if (denies_dump(error)) server.throw_missing_grant();
    if (error.number() != ER_MASTER_FATAL_ERROR_READING_BINLOG) throw;
    throw_position_lost(fmt::format("the server cannot send the transactions after \"{}\": {}", gtids.text(), error.what()));
  }
}

}  // namespace

// The server ends another dump that has the same replica id, so each connection takes a random one.
BinlogStream::BinlogStream(const Server& server, const Context& context, const Position& after)
    : context_(context), connection_(connect_as_replica(server)) {
  const std::uint64_t replica_id = context.random() | (1U << 31U);
  if (after.offset == 0) {
    request_after(*connection_, after.gtids, replica_id);
  } else {
    request_file(*connection_, after.last.file, static_cast<std::uint64_t>(after.offset), replica_id);
  }
  receiver_ = std::jthread(std::bind_front(&BinlogStream::receive, this));
}

void BinlogStream::receive(const std::stop_token& stop) {
  try {
    while (const auto event = read_event(*connection_)) {
      std::unique_lock lock(mutex_);
      const auto has_space = [this] { return received_.size() < kReadAheadBytes; };
      if (!has_space() && !changed_.wait(lock, stop, has_space)) return;
      const bool was_empty = received_.empty();
      append_little(event->size(), 4, received_);
      received_ += *event;
      lock.unlock();
      if (!was_empty) continue;
      changed_.notify_all();
      context_.wake();
    }
    throw ConnectorError("mysql.connection", "the server ended the stream of its binary log");
  } catch (...) {
    const std::scoped_lock lock(mutex_);
    error_ = std::current_exception();
    changed_.notify_all();
  }
}

std::optional<BinlogEvent> BinlogStream::next() {
  if (auto inner = decoder_.next()) return inner;
  if (unread_.empty()) {
    taken_.clear();
    if (taken_.capacity() > 4 * kReadAheadBytes) taken_.shrink_to_fit();
    const std::scoped_lock lock(mutex_);
    if (received_.empty() && error_) std::rethrow_exception(error_);
    if (received_.empty()) return std::nullopt;
    taken_.swap(received_);
    unread_ = taken_;
    changed_.notify_all();
  }
  ByteReader in(unread_);
  decoder_.feed(in.take(in.little(4)));
  unread_ = in.rest();
  return decoder_.next();
}

void BinlogStream::wait(std::uint64_t deadline_ns) {
  const std::uint64_t now = context_.monotonic_ns();
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, context_.stop(), std::chrono::nanoseconds(std::max(deadline_ns, now) - now),
                    [this] { return !received_.empty() || error_ != nullptr; });
}

std::unique_ptr<BinlogReplay> BinlogReplay::at(const Server& server, const std::string& file, std::int64_t offset) {
  auto replay = std::make_unique<BinlogReplay>();
  replay->connection_ = connect_as_replica(server);
  request_file(*replay->connection_, file, static_cast<std::uint64_t>(offset), 0);
  return replay;
}

std::unique_ptr<BinlogReplay> BinlogReplay::open(const Server& server, const Bookmark& mark) {
  auto replay = at(server, mark.file, mark.offset);
  try {
    std::optional<BinlogEvent> event = replay->next();
    while (event && event->start < mark.offset && !std::holds_alternative<GtidEvent>(event->content)) event = replay->next();
    if (event && check_of(*event) == mark.check) return replay;
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_MASTER_FATAL_ERROR_READING_BINLOG) throw;
  } catch (const Undecodable&) {
    return nullptr;  // the offset is inside another event
  }
  return nullptr;
}

std::optional<BinlogEvent> BinlogReplay::next() {
  if (auto inner = decoder_.next()) return inner;
  if (const auto bytes = read_event(*connection_)) decoder_.feed(*bytes);
  return decoder_.next();
}

std::int64_t check_of(const BinlogEvent& event) {
  const auto* const begin = std::get_if<GtidEvent>(&event.content);
  return begin == nullptr ? event.time : begin->commit_time_us + static_cast<std::uint32_t>(begin->gtid.number);
}

bool may_dump(const Server& server) {
  try {
    static_cast<void>(BinlogReplay::at(server, "", kFirstEventOffset)->next());
  } catch (const mysql::ServerError& error) {
    return !denies_dump(error);
  }
  return true;
}

std::uint64_t count_anonymous_after(const Server& server, const Position& position, std::uint64_t limit) {
  const auto replay = position.offset == position.last.offset ? BinlogReplay::open(server, position.last)
                                                              : BinlogReplay::at(server, position.last.file, position.offset);
  std::uint64_t count = 0;
  while (replay && count < limit) {
    const std::optional<BinlogEvent> event = replay->next();
    if (!event) break;
    const auto* const begin = std::get_if<GtidEvent>(&event->content);
    if (begin != nullptr && begin->gtid.is_anonymous()) ++count;
  }
  return count;
}

Position first_position(Server& server, const std::string& start) {
  std::optional<Bookmark> place;
  if (const auto named = parse_file_position(start)) place = {.file = named->first, .offset = named->second};
  if (start.empty() && !server.has_gtids()) place = server.end_of_log();
  Position position;
  if (!place) {
    position.gtids = start.empty() ? server.visible_gtids() : GtidSet::parse(start).value();
  } else if (server.is_mariadb()) {
    const std::string query = fmt::format("SELECT IFNULL(BINLOG_GTID_POS({}, {}), '?')", server.sql().literal(place->file), place->offset);
    const auto gtids = GtidSet::parse(server.sql().query(query).at(0).at(0));
    if (!gtids) throw_position_lost(fmt::format("the binary log has no event at {}", start));
    position.gtids = *gtids;
  } else {
    return {.last = check_place(server, place->file, place->offset),
            .offset = start.empty() ? place->offset : transaction_start(server, *place)};
  }
  check_history(server, position, "");
  return position;
}

void check_history(Server& server, const Position& position, const std::string& server_name) {
  if (position.offset != 0 || !server.has_gtids()) return check_file_history(server, position, server_name);
  const bool same_server = server_name == server.name();
  const std::string has =
      server.sql()
          .query(server.is_mariadb() ? "SELECT CONCAT(@@gtid_binlog_state, ',', @@gtid_slave_pos)" : "SELECT @@global.gtid_executed")
          .at(0)
          .at(0);
  // A server that was restored, or lost the end of its log in a crash, gives the same GTIDs to other transactions.
  const bool checkable = same_server && !position.last.file.empty();
  const bool contained = GtidSet::parse(has).value().contains(position.gtids);
  if (contained) check_not_purged(server, position.gtids);
  if (checkable && BinlogReplay::open(server, position.last)) return;
  if (!contained) {
    const std::string text =
        fmt::format("the server lacks some of the transactions \"{}\", which the connector has read", position.gtids.text());
    if (same_server || server.variable("read_only") == "OFF") throw_position_lost(text);
    throw ConnectorError("mysql.setup", text, {.hint = "The connector retries until this replica has caught up."});
  }
  if (checkable && Location::of(server.sql().query("SHOW BINARY LOGS").at(0).at(0), 0) < location_of(position.last)) {
    throw_position_lost(fmt::format("the last event that the connector read is no longer at {}:{}, so the server was restored or reset",
                                    position.last.file, position.last.offset));
  }
}

void throw_position_lost(const std::string& reason) {
  throw FatalError("mysql.position_lost", reason,
                   {.hint = "Check the address. To start over with a new snapshot, raise `generation` and remove `start_position`."});
}

}  // namespace sluice::mysql_cdc
