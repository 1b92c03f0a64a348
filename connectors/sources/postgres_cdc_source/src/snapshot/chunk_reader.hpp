// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "cdc_state.hpp"
#include "snapshot/row_block.hpp"

namespace sluice::postgres {

// One read of a table, in a transaction of its own. A reader thread fills it while the connector's thread consumes it.
struct Chunk {
  enum class Kind : std::uint8_t {
    kRange,  // up to `ranges` times `rows_max` rows after the key `after`, with a query and a block for each range
    kKeys,
    kTable,  // all rows of a table without a key, in several blocks
  };
  Kind kind = Kind::kRange;
  std::shared_ptr<const TableDefinition> table;
  Key after;                                    // empty at the start of the table
  std::vector<std::string> expected_key_types;  // those of an earlier chunk, if there was one
  std::size_t rows_max = 0;
  std::size_t ranges = 1;
  std::vector<Key> keys;
  bool allows_typed_cells = false;

  std::mutex mutex;  // guards the rest
  std::condition_variable_any consumed;
  std::optional<Visibility> visibility;  // set together with `last` and `key_types`
  Key last;                              // the last range's last key; empty if it reaches the end of the table
  std::vector<std::string> key_types;
  bool cut_short = false;        // the rows were too large, so `last` has moved back
  std::vector<Key> normal_keys;  // `keys` as the server writes them
  std::deque<RowBlock> blocks;
  std::deque<Key> block_ends;  // kRange: the table's cursor after each block
  bool done = false;           // set together with the last block
  std::optional<Outcome> error;
  bool abandoned = false;

  void abandon();
};

// Reads chunks on several connections.
class ChunkReaders {
 public:
  ChunkReaders(const CdcConfig& config, const Context& context, Connection::Options server);

  void submit(std::shared_ptr<Chunk> chunk);

 private:
  void serve(const std::stop_token& stop);
  [[nodiscard]] ConnectionConfig login_config();
  // Retires a reader that cannot connect, and leaves its chunk to the others. Returns false for the last reader.
  [[nodiscard]] bool hand_over(const std::shared_ptr<Chunk>& chunk);

  const CdcConfig& config_;
  const Context& context_;
  const Connection::Options server_;
  std::mutex mutex_;
  std::condition_variable_any submitted_;
  std::deque<std::shared_ptr<Chunk>> queue_;
  std::int64_t readers_;  // that have not retired
  std::vector<std::jthread> threads_;
};

// The positions of the key's columns in a snapshot row, in the order of the index.
[[nodiscard]] std::vector<std::size_t> key_positions(const TableDefinition& table);
[[nodiscard]] Key key_of(const Tuple& row, const std::vector<std::size_t>& positions);

}  // namespace sluice::postgres
