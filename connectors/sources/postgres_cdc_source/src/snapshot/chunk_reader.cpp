// SPDX-License-Identifier: Apache-2.0
#include "snapshot/chunk_reader.hpp"

#include <algorithm>
#include <span>

#include <fmt/format.h>

#include "catalog/catalog.hpp"
#include "connectors/lib/cdc/chunk_size.hpp"
#include "connectors/lib/cdc/value_form.hpp"
#include "snapshot/table_select.hpp"

namespace sluice::postgres {
namespace {

constexpr std::size_t kRangeBytesMax = cdc::ChunkSize::kRequestBytesMax;
constexpr std::size_t kBlockBytes = 1U << 20U;
constexpr std::size_t kSampleRows = 128;
constexpr std::size_t kQueuedBlocksMax = 3;
constexpr Duration kReaderLoginWait{3'000};
constexpr Duration kStandbySlotWait{20'000};  // a busy primary logs its open transactions every 15 seconds

// Reads one chunk.
class ChunkQuery {
 public:
  ChunkQuery(const CdcConfig& config, const Context& context, Connection& sql, Chunk& chunk, const std::stop_token& stop)
      : config_(config), context_(context), sql_(sql), chunk_(chunk), table_(*chunk.table), stop_(stop) {}

  // Returns false if the connection is left in the middle of a result.
  bool run() {
    Visibility visibility = begin();
    std::vector<Key> normal_keys;
    std::vector<std::string> conditions(1);
    if (chunk_.kind == Chunk::Kind::kRange) conditions = ranges();
    if (chunk_.kind == Chunk::Kind::kKeys) conditions = {listed_keys(normal_keys)};
    {
      const std::scoped_lock lock(chunk_.mutex);
      chunk_.visibility = std::move(visibility);
      chunk_.last = ends_.back();
      chunk_.key_types = select_.key_types();
      chunk_.normal_keys = std::move(normal_keys);
    }
    std::string script;
    std::vector<std::optional<BinaryRows>> decoders;
    for (const std::string& condition : conditions) {
      TableSelect::Copy copy = select_.copy(condition, /*in_key_order=*/chunk_.kind == Chunk::Kind::kRange, chunk_.allows_typed_cells);
      script.append(copy.statement).append("; ");
      decoders.push_back(std::move(copy.binary));
    }
    sql_.forget_reads();
    sql_.send(script + "COMMIT");
    for (std::size_t i = 0; i < decoders.size(); ++i) {
      sql_.finish();
      if (!read_rows(decoders[i], ends_[i], /*is_last=*/i + 1 == decoders.size())) return false;
    }
    return true;
  }

 private:
  // Starts the transaction and locks the table. The same round trip finds the ends of the ranges, if the key's types are known.
  Visibility begin() {
    const std::optional<Visibility> exact = begin_at_slot();
    Pipeline pipeline(sql_);
    if (!exact) Visibility::queue_begin(pipeline);
    select_.queue_lock(pipeline, sql_, config_.publication);
    const bool guesses_end = chunk_.kind == Chunk::Kind::kRange && (chunk_.after.empty() || !chunk_.expected_key_types.empty());
    if (guesses_end) {
      select_.expect_key_types(chunk_.expected_key_types);
      pipeline.add(select_.range_ends(chunk_.after, chunk_.rows_max, chunk_.ranges));
    }
    const std::vector<Rows> results = pipeline.run_unchecked();
    // If a migration has broken the last query, check_lock has the better error.
    for (const Rows& result : std::span(results).first(results.size() - (guesses_end ? 1 : 0))) result.check();
    select_.check_lock(results);
    results.back().check();  // if a key's type was renamed, the table resumes without the expected types
    if (guesses_end && (chunk_.after.empty() || select_.key_types() == chunk_.expected_key_types)) found_ends_ = results.back();
    return exact ? *exact : Visibility::begun(results);
  }

  // Rows without a key cannot be corrected afterwards, and on a standby only a new slot ties a snapshot exactly to an LSN.
  std::optional<Visibility> begin_at_slot() {
    if (chunk_.kind != Chunk::Kind::kTable || !sql_.query("SELECT pg_is_in_recovery()").flag(0, 0)) return std::nullopt;
    Connection exporter(config_, context_, Connection::Kind::kReplication, sql_.same_server(), stop_);
    exporter.limit_waits(deadline_after(context_, kStandbySlotWait), "If the primary is idle, run SELECT pg_log_standby_snapshot() on it.");
    const Rows slot = exporter.query(
        fmt::format("CREATE_REPLICATION_SLOT sluice_snapshot_{} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT", PQbackendPID(exporter.get())));
    sql_.query(fmt::format("{}; SET TRANSACTION SNAPSHOT {}", kBeginSnapshot, string_literal(slot.view(0, 2))));
    return Visibility::before(sql_.query("SELECT $1::pg_lsn - '0/0'", {slot.text(0, 1)}).number(0, 0));
  }

  static Key key_at(const Rows& rows, int row) {
    Key key;
    for (int i = 0; i < PQnfields(rows.get()); ++i) key.push_back(rows.text(row, i));
    return key;
  }

  // Returns the condition of each range. The ends come from the index first, so that another connection can start on the next chunk.
  // A range ends before the table does only if a row follows, so that the table's last row is in its last range.
  std::vector<std::string> ranges() {
    const Rows found = found_ends_ ? found_ends_ : sql_.query(select_.range_ends(chunk_.after, chunk_.rows_max, chunk_.ranges));
    ends_.clear();
    for (int i = 0; i < found.size(); ++i) ends_.push_back(key_at(found, i));
    if (ends_.size() < chunk_.ranges) ends_.emplace_back();
    std::vector<std::string> conditions;
    conditions.reserve(ends_.size());
    const Key* start = &chunk_.after;
    for (const Key& end : ends_) conditions.push_back(select_.after(*std::exchange(start, &end)) + select_.up_to(end));
    return conditions;
  }

  std::string listed_keys(std::vector<Key>& normal_keys) {
    std::string values;
    for (const Key& key : chunk_.keys) append_item(values, select_.key_value(key));
    const Rows normal = sql_.query("VALUES " + values);
    for (int i = 0; i < normal.size(); ++i) normal_keys.push_back(key_at(normal, i));
    return fmt::format(" AND ({}) IN (VALUES {})", select_.key_list(), values);
  }

  // Reads one COPY.
  bool read_rows(std::optional<BinaryRows>& binary, const Key& end, bool is_last) {
    RowBlock block;
    Tuple tuple;
    while (const auto line = sql_.next_copy_row(is_last)) {
      if (binary && !binary->decode(*line, tuple)) continue;
      // A full block ends only when another row arrives, so the last block is not empty.
      if (chunk_.kind == Chunk::Kind::kRange && block.size() > 0 && bytes_read_ + block.bytes() >= kRangeBytesMax) {
        block.read(block.size() - 1, tuple);
        const std::scoped_lock lock(chunk_.mutex);
        chunk_.last = key_of(tuple, key_);
        chunk_.cut_short = chunk_.done = true;
        chunk_.block_ends.push_back(chunk_.last);
        chunk_.blocks.push_back(std::move(block));
        return false;
      }
      if (chunk_.kind == Chunk::Kind::kTable && (block.bytes() >= kBlockBytes || block.size() >= chunk_.rows_max)) {
        std::unique_lock lock(chunk_.mutex);
        chunk_.consumed.wait(lock, stop_, [this] { return chunk_.abandoned || chunk_.blocks.size() < kQueuedBlocksMax; });
        if (chunk_.abandoned || stop_.stop_requested()) return false;
        chunk_.blocks.push_back(std::exchange(block, {}));
      }
      binary ? block.add(tuple) : block.add_copy_row(*line, select_.width());
      if (block.size() == kSampleRows) block.reserve(chunk_.rows_max, chunk_.kind == Chunk::Kind::kTable ? kBlockBytes : kRangeBytesMax);
      if (chunk_.kind == Chunk::Kind::kKeys && block.bytes() >= kRangeBytesMax && chunk_.keys.size() > 1) {
        throw ConnectorError("postgres.snapshot", "the rows are too large to read together");
      }
    }
    bytes_read_ += block.bytes();
    const std::scoped_lock lock(chunk_.mutex);
    chunk_.blocks.push_back(std::move(block));
    chunk_.block_ends.push_back(end);
    chunk_.done = is_last;
    return true;
  }

  const CdcConfig& config_;
  const Context& context_;
  Connection& sql_;
  Chunk& chunk_;
  const TableDefinition& table_;
  const std::stop_token& stop_;
  const std::vector<std::size_t> key_ = key_positions(table_);
  TableSelect select_{table_};
  Rows found_ends_;               // if begin has found them
  std::vector<Key> ends_{Key()};  // of each COPY; empty for the end of the table
  std::size_t bytes_read_ = 0;    // of the request's earlier chunks
};

}  // namespace

void Chunk::abandon() {
  const std::scoped_lock lock(mutex);
  abandoned = true;
  consumed.notify_all();
}

ChunkReaders::ChunkReaders(const CdcConfig& config, const Context& context, Connection::Options server)
    : config_(config), context_(context), server_(std::move(server)), readers_(config.jobs) {
  for (std::int64_t i = 0; i < config.jobs; ++i) threads_.emplace_back(std::bind_front(&ChunkReaders::serve, this));
}

void ChunkReaders::submit(std::shared_ptr<Chunk> chunk) {
  const std::scoped_lock lock(mutex_);
  queue_.push_back(std::move(chunk));
  submitted_.notify_one();
}

bool ChunkReaders::hand_over(const std::shared_ptr<Chunk>& chunk) {
  const std::scoped_lock lock(mutex_);
  if (readers_ == 1) return false;
  --readers_;
  queue_.push_front(chunk);
  submitted_.notify_one();
  return true;
}

// A full session pool accepts a login, but never responds. Only the last reader waits for it.
ConnectionConfig ChunkReaders::login_config() {
  ConnectionConfig login = static_cast<const ConnectionConfig&>(config_);
  const std::scoped_lock lock(mutex_);
  if (readers_ > 1) login.timeout = kReaderLoginWait;
  return login;
}

void ChunkReaders::serve(const std::stop_token& stop) {
  std::optional<Connection> sql;
  while (true) {
    std::unique_lock lock(mutex_);
    if (!submitted_.wait(lock, stop, [this] { return !queue_.empty(); }) || stop.stop_requested()) return;
    const std::shared_ptr<Chunk> chunk = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    if (const std::scoped_lock chunk_lock(chunk->mutex); chunk->abandoned) continue;
    try {
      if (!sql) {
        sql.emplace(login_config(), context_, Workload::kSnapshotChunks, Connection::Kind::kSql, server_, stop)
            .set_timeout(config_.timeout);
        if (holds_unchecked_text(*sql)) sql->query("SET client_encoding = SQL_ASCII");
      }
      if (!ChunkQuery(config_, context_, *sql, *chunk, stop).run()) sql.reset();
    } catch (const std::exception& error) {
      if (!sql && hand_over(chunk)) return;
      sql.reset();
      const auto* const known = dynamic_cast<const OutcomeError*>(&error);
      const std::scoped_lock chunk_lock(chunk->mutex);
      chunk->error = known != nullptr ? known->outcome() : Outcome{.text = error.what()};
    }
  }
}

std::vector<std::size_t> key_positions(const TableDefinition& table) {
  Numbers selected = table.shape.columns;
  std::erase_if(selected, [&](std::int64_t number) { return table.shape.excluded.contains(number); });
  std::vector<std::size_t> positions;
  positions.reserve(table.key_order.size());
  for (const std::int64_t number : table.key_order) {
    positions.push_back(static_cast<std::size_t>(std::ranges::find(selected, number) - selected.begin()));
  }
  return positions;
}

Key key_of(const Tuple& row, const std::vector<std::size_t>& positions) {
  Key key;
  key.reserve(positions.size());
  std::string buffer;
  for (const std::size_t position : positions) key.emplace_back(cdc::database_text(row.at(position), buffer));
  return key;
}

}  // namespace sluice::postgres
