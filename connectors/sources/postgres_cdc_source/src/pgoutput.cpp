// SPDX-License-Identifier: Apache-2.0
#include "pgoutput.hpp"

#include <string>

#include <sluice/outcome.hpp>

namespace sluice::postgres::pgoutput {
namespace {

class Reader {
 public:
  explicit Reader(std::string_view bytes) : rest_(bytes) {}

  std::string_view take(std::size_t count) {
    if (count > rest_.size()) malformed("it is truncated");
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  char tag() { return take(1).front(); }
  template <typename T>
  T integer() {
    std::uint64_t value = 0;
    for (const char byte : take(sizeof(T))) value = (value << 8U) | static_cast<unsigned char>(byte);
    return static_cast<T>(value);
  }
  std::string_view name() {
    const std::string_view text = take(rest_.find('\0'));
    take(1);
    return text;
  }
  [[nodiscard]] std::size_t remaining() const { return rest_.size(); }

 private:
  std::string_view rest_;
};

Tuple decode_tuple(Reader& in) {
  const auto count = in.integer<std::uint16_t>();
  if (count > in.remaining()) malformed("it is truncated");
  Tuple tuple(count);
  for (Cell& cell : tuple) {
    switch (in.tag()) {
      case 'n':
        break;
      case 'u':
        cell.kind = Cell::Kind::kUnchanged;
        break;
      case 't':
        cell = {.kind = Cell::Kind::kText, .text = in.take(in.integer<std::uint32_t>())};
        break;
      default:
        malformed("unknown value format");
    }
  }
  return tuple;
}

Change decode_change(Reader& in, Change::Kind kind, std::uint64_t lsn) {
  Change change{.kind = kind, .lsn = lsn, .relation = in.integer<std::uint32_t>()};
  char tag = in.tag();
  if (kind != Change::Kind::kInsert && (tag == 'K' || tag == 'O')) {
    change.old = tag == 'K' ? Change::Old::kKey : Change::Old::kRow;
    change.before = decode_tuple(in);
    if (kind == Change::Kind::kDelete) return change;
    tag = in.tag();
  }
  if (tag != 'N' || kind == Change::Kind::kDelete) malformed("unexpected tuple type");
  change.after = decode_tuple(in);
  if (change.old == Change::Old::kNone) return change;
  if (change.before.size() != change.after.size()) malformed("the old and new row differ in width");
  for (std::size_t i = 0; i < change.after.size(); ++i) {
    // A null in the old row only means that the column is not part of the replica identity.
    if (change.after[i].kind == Cell::Kind::kUnchanged && change.before[i].kind == Cell::Kind::kText) change.after[i] = change.before[i];
  }
  return change;
}

Relation decode_relation(Reader& in) {
  Relation relation{.oid = in.integer<std::uint32_t>(), .schema = in.name(), .name = in.name(), .full_identity = in.tag() == 'f'};
  for (auto left = in.integer<std::uint16_t>(); left > 0; --left) {
    relation.columns.push_back({.identity = (in.integer<std::uint8_t>() & 1U) != 0,
                                .name = in.name(),
                                .type = in.integer<std::uint32_t>(),
                                .modifier = in.integer<std::int32_t>()});
  }
  return relation;
}

Message decode_payload(Reader& in, std::uint64_t lsn) {
  switch (in.tag()) {
    case 'B':
      return Begin{.commit_lsn = in.integer<std::uint64_t>(),
                   .commit_time_us = static_cast<std::int64_t>(in.integer<std::uint64_t>() + kPostgresEpochUs),
                   .xid = in.integer<std::uint32_t>()};
    case 'C': {
      in.take(1 + 8);  // flags, commit LSN
      const Commit commit{.end_lsn = in.integer<std::uint64_t>()};
      in.take(8);  // commit time
      return commit;
    }
    case 'R':
      return decode_relation(in);
    case 'I':
      return decode_change(in, Change::Kind::kInsert, lsn);
    case 'U':
      return decode_change(in, Change::Kind::kUpdate, lsn);
    case 'D':
      return decode_change(in, Change::Kind::kDelete, lsn);
    case 'T': {
      Truncate truncate{.lsn = lsn};
      auto left = in.integer<std::uint32_t>();
      in.take(1);  // CASCADE and RESTART IDENTITY
      for (; left > 0; --left) truncate.relations.push_back(in.integer<std::uint32_t>());
      return truncate;
    }
    case 'O':  // replication origin
    case 'Y':  // type name
      in.take(in.remaining());
      return Ignored{};
    default:
      malformed("unknown pgoutput message type");
  }
}

}  // namespace

Message decode(std::string_view bytes) {
  Reader in(bytes);
  const char tag = in.tag();
  if (tag != 'k' && tag != 'w') malformed("unknown message type");
  const auto lsn = in.integer<std::uint64_t>();
  in.take(tag == 'k' ? 8 : 16);  // the server's clock, preceded in XLogData by the end of WAL
  Message message = tag == 'k' ? Keepalive{.sent_lsn = lsn, .reply_requested = in.tag() != 0} : decode_payload(in, lsn);
  if (in.remaining() != 0) malformed("it has trailing bytes");
  return message;
}

void malformed(std::string_view reason) {
  throw ConnectorError("postgres.protocol", "cannot decode a replication message: " + std::string(reason));
}

}  // namespace sluice::postgres::pgoutput
