// SPDX-License-Identifier: Apache-2.0
#include "binlog/event_decoder.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include <fmt/format.h>
#include <zlib.h>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {
namespace {

// The codes from 160 on are MariaDB's.
enum class EventType : std::uint8_t {
  kQuery = 2,
  kRotate = 4,
  kFormat = 15,
  kXid = 16,
  kLoadQuery = 18,
  kTableMap = 19,
  kRowsV1 = 23,
  kIncident = 26,
  kHeartbeat = 27,
  kRowsV2 = 30,
  kGtid = 33,
  kAnonymousGtid = 34,
  kXaPrepare = 38,
  kPartialUpdate = 39,
  kPayload = 40,
  kTaggedGtid = 42,
  kMariadbGtid = 162,
  kCompressedQuery = 165,
  kCompressedRowsV1 = 166,
  kCompressedRowsV2 = 169,
};

// These change no rows: shutdown, the variables and files of a logged statement, statement texts, GTID lists, group membership, checkpoints
// and the start of encryption.
constexpr auto kSkippedEvents = std::to_array<std::uint8_t>({3, 5, 9, 11, 13, 14, 17, 28, 29, 35, 36, 37, 41, 160, 161, 163, 164});
constexpr std::size_t kEventHeaderBytes = 19;
constexpr std::size_t kEventSizeOffset = 9;
constexpr std::size_t kChecksumBytes = 4;
constexpr std::uint64_t kThreadSpecificFlag = 0x4;
constexpr std::uint64_t kIgnorableFlag = 0x80;
constexpr std::uint64_t kCommitTimeLimit = std::uint64_t{1} << 55U;

// The variables have no lengths, so reading ends at the first unknown one. The server writes these before all others.
void read_status(ByteReader in, QueryEvent& query) {
  enum Variable : std::uint8_t { kSqlMode = 1, kCharset = 4, kTimeZone = 5, kCatalog = 6, kInvoker = 11, kDatabases = 12 };
  constexpr auto kFixedBytes = std::to_array<std::uint8_t>({4, 8, 0, 4, 6, 0, 0, 2, 2, 8, 4});
  constexpr std::uint8_t kTooManyDatabases = 254;
  while (!in.empty()) {
    const std::uint8_t variable = in.byte();
    if (variable == kTimeZone || variable == kCatalog || variable == kInvoker) {
      for (int texts = variable == kInvoker ? 2 : 1; texts > 0; --texts) in.take(in.byte());
    } else if (variable < kFixedBytes.size() && kFixedBytes[variable] != 0) {
      ByteReader value(in.take(kFixedBytes[variable]));
      if (variable == kSqlMode) query.sql_mode = value.little(8);
      if (variable == kCharset) query.collation = value.little(2);
    } else {
      for (std::uint8_t left = variable == kDatabases ? in.byte() : 0; left > 0 && left != kTooManyDatabases; --left) {
        query.databases.push_back(in.take(in.rest().find('\0')));
        in.take(1);
      }
      return;
    }
  }
}

QueryEvent parse_query(ByteReader in, bool is_load) {
  QueryEvent query{.thread = in.little(4)};
  in.take(4);  // duration
  const std::uint8_t database_bytes = in.byte();
  query.failed = in.little(2) != 0;
  const std::uint64_t status_bytes = in.little(2);
  in.take(is_load ? 13 : 0);
  read_status(ByteReader(in.take(status_bytes)), query);
  query.database = in.take(database_bytes);
  in.take(1);
  query.text = in.rest();
  return query;
}

RowsEvent parse_rows(ByteReader in, char operation, bool has_extra_data) {
  RowsEvent event{.operation = operation, .table = in.little(6), .checks_foreign_keys = (in.little(2) & 2U) == 0};
  if (has_extra_data) in.take(in.little(2) - 2);
  event.columns = std::min<std::uint64_t>(in.packed(), UINT32_MAX);
  for (int images = operation == 'u' ? 2 : 1; images > 0; --images) {
    const std::string_view present = in.take((event.columns + 7) / 8);
    for (std::size_t i = 0; i < event.columns; ++i) event.full_images = event.full_images && bit_at(present, i);
  }
  event.rows = in.rest();
  return event;
}

GtidEvent parse_mysql_gtid(ByteReader in) {
  GtidEvent event;
  in.take(1);  // flags
  for (std::uint8_t& byte : event.gtid.series.uuid) byte = in.byte();
  event.gtid.number = in.little(8);
  in.take(17);  // the logical clock
  std::uint64_t time = in.little(7);
  if (time >= kCommitTimeLimit) time = in.little(7);  // a replica adds the original time
  event.commit_time_us = static_cast<std::int64_t>(time);
  return event;
}

// The number of low one bits in the first byte is the number of further bytes.
std::uint64_t read_varint(ByteReader& in) {
  const std::uint8_t first = in.byte();
  const auto more = static_cast<unsigned>(std::countr_one(first));
  return more == 8 ? in.little(8) : ((in.little(more) << 8U) | first) >> (more + 1);
}

GtidEvent parse_tagged_gtid(ByteReader in) {
  enum Field : std::uint8_t { kUuid = 1, kNumber = 2, kTag = 3, kCommitTime = 6, kOriginalCommitTime = 7 };
  GtidEvent event;
  for (int i = 0; i < 3; ++i) read_varint(in);  // version, size, last required field
  for (std::uint64_t field = read_varint(in); field <= kOriginalCommitTime; field = read_varint(in)) {
    if (field == kUuid) {
      for (std::uint8_t& byte : event.gtid.series.uuid) byte = static_cast<std::uint8_t>(read_varint(in));
      continue;
    }
    const std::uint64_t value = read_varint(in);
    if (field == kNumber) event.gtid.number = value / 2;  // the lowest bit is the sign
    if (field == kTag) event.gtid.series.tag = in.take(value);
    if (field >= kCommitTime) event.commit_time_us = static_cast<std::int64_t>(value % kCommitTimeLimit);
  }
  return event;
}

GtidEvent parse_mariadb_gtid(ByteReader in, const BinlogEvent& header) {
  constexpr unsigned kStandalone = 1;
  constexpr unsigned kHasCommitId = 2;
  constexpr unsigned kPreparesXa = 64;
  constexpr unsigned kCompletesXa = 128;
  constexpr unsigned kStartsOrRollsBackAlter = 2 + 8;
  GtidEvent event{.gtid = {.number = in.little(8), .server = header.server_id}, .commit_time_us = std::int64_t{header.time} * 1'000'000};
  event.gtid.series.domain = static_cast<std::uint32_t>(in.little(4));
  const unsigned flags = in.byte();
  event.opens = (flags & kStandalone) == 0;
  event.is_xa = (flags & kPreparesXa) != 0;
  in.take((flags & kHasCommitId) != 0 ? 8 : 0);
  event.is_void = (flags & (kPreparesXa | kCompletesXa)) == 0 && !in.empty() && (in.byte() & kStartsOrRollsBackAlter) != 0;
  return event;
}

}  // namespace

std::optional<BinlogEvent> EventDecoder::next() {
  if (input_) return decode(*std::exchange(input_, std::nullopt));
  if (!in_payload_) return std::nullopt;
  inner_event_.clear();
  payload_.read(kEventHeaderBytes, inner_event_);
  in_payload_ = !inner_event_.empty();
  if (!in_payload_) return std::nullopt;
  ByteReader header(inner_event_);
  header.take(kEventSizeOffset);
  payload_.read(std::clamp(header.little(4), kEventHeaderBytes, kEventBytesMax) - kEventHeaderBytes, inner_event_);
  return decode(inner_event_);
}

BinlogEvent EventDecoder::decode(std::string_view bytes) {
  ByteReader in(bytes);
  BinlogEvent event{.time = static_cast<std::uint32_t>(in.little(4))};
  const std::uint8_t code = in.byte();
  event.server_id = static_cast<std::uint32_t>(in.little(4));
  if (in.little(4) != bytes.size()) throw Undecodable("its size is wrong");
  if (const std::uint64_t end = in.little(4); end != 0 && !in_payload_) {
    event.end = static_cast<std::uint32_t>(end);
    event.start = static_cast<std::uint32_t>(end - bytes.size());
  }
  const std::uint64_t flags = in.little(2);
  std::string_view body = in.rest();
  if (static_cast<EventType>(code) == EventType::kFormat) {
    in.take(body.size() - kChecksumBytes - 1);
    has_checksums_ = in.byte() == 1;
  } else if (has_checksums_ && !in_payload_) {
    body = in.take(body.size() - kChecksumBytes);
    if (crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size() - kChecksumBytes) != in.little(kChecksumBytes))
      throw Undecodable("its checksum is wrong");
  }
  event.content = parse(code, body, event, (flags & kIgnorableFlag) != 0);
  if (auto* const query = std::get_if<QueryEvent>(&event.content)) {
    query->may_be_temporary = (flags & kThreadSpecificFlag) != 0;
    query->time = event.time;
  }
  return event;
}

BinlogEvent::Content EventDecoder::parse(std::uint8_t code, std::string_view body, const BinlogEvent& header, bool ignorable) {
  using enum EventType;
  const auto type = static_cast<EventType>(code);
  ByteReader in(body);
  for (const EventType insert : {kRowsV1, kRowsV2, kCompressedRowsV1, kCompressedRowsV2}) {
    const int distance = code - static_cast<int>(insert);
    if (distance < 0 || distance > 2) continue;
    RowsEvent event = parse_rows(in, "cud"[distance], insert == kRowsV2 || insert == kCompressedRowsV2);
    if (insert >= kCompressedRowsV1) event.rows = inflated_ = inflate_mariadb(event.rows);
    return event;
  }
  switch (type) {
    case kPartialUpdate: {
      RowsEvent event = parse_rows(in, 'u', /*has_extra_data=*/true);
      event.full_images = false;
      return event;
    }
    case kQuery:
    case kLoadQuery:
    case kCompressedQuery: {
      QueryEvent query = parse_query(in, type == kLoadQuery);
      if (type == kCompressedQuery) query.text = inflated_ = inflate_mariadb(query.text);
      return query;
    }
    case kRotate: {
      const std::uint64_t offset = in.little(8);
      return LocationEvent{in.rest(), offset};
    }
    case kHeartbeat:
      return LocationEvent{body, header.end};
    case kFormat:
      return FormatEvent{};
    case kXid:
      return CommitEvent{};
    case kXaPrepare:
      return PrepareEvent{in.byte() != 0};
    case kTableMap:
      return TableMapHeader::parse(body);
    case kIncident:
      return IncidentEvent{};
    case kGtid:
    case kAnonymousGtid:
      return parse_mysql_gtid(in);
    case kTaggedGtid:
      return parse_tagged_gtid(in);
    case kMariadbGtid:
      return parse_mariadb_gtid(in, header);
    case kPayload:
      if (std::exchange(in_payload_, true)) throw Undecodable("a compressed transaction contains another");
      payload_.open(body);
      return OtherEvent{};
    default:
      if (ignorable || std::ranges::count(kSkippedEvents, code) > 0) return OtherEvent{};
      throw Undecodable(fmt::format("its type {} is unknown", code));
  }
}

}  // namespace sluice::mysql_cdc
