// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>

#include <sluice/mirror/table_target.hpp>

#include "channel.hpp"
#include "column_decoder.hpp"

namespace sluice::mirror {

// Forwards each call to the library's caller. Row operations go in bulk, one message per table.
class RemoteTarget final : public TableTarget {
 public:
  // Without `decodes`, the caller has no stored columns.
  RemoteTarget(sluice_mirror_callback callback, Atomicity atomicity, bool decodes)
      : channel_(callback), atomicity_(atomicity), decodes_(decodes) {}

  [[nodiscard]] Atomicity atomicity() const override { return atomicity_; }
  [[nodiscard]] std::string name_of(const SourceName& source) override;
  [[nodiscard]] std::string staging_name(const std::string& table) override;

  [[nodiscard]] std::optional<TableFacts> inspect(const std::string& table) override;
  void create(const Table& table) override;
  void alter(const Table& table, const ColumnChange& change) override;
  void rename(const Table& from, const std::string& to) override;
  void publish(const Table& staging, bool redefines) override;
  void drop(const Table& staging) override;
  [[nodiscard]] bool has_more_rows(const Table& table, std::uint64_t count) override;
  [[nodiscard]] std::string remove(const Table& table) override;

  [[nodiscard]] std::vector<StoredColumn> stored_columns(const Table& table) override;
  void write(const Table& table, const RowOperation& operation) override;
  [[nodiscard]] bool write_block(const Table& table, const RowOperation& first, const BlockRows& rows) override;
  void flush() override;
  [[nodiscard]] RowPage read(const Table& table, const RowQuery& query) override;

  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override;
  void write_state(const std::string& key, const std::optional<std::string>& value) override;

  void begin() override { channel_.call("begin"); }
  void commit() override { channel_.call("commit"); }
  void rollback() override;
  void sync() override { take_remote_reports(channel_.call("sync")); }

  [[nodiscard]] std::optional<Predecessor> predecessor(const Assignment& partition) override;

 private:
  // Operations that all put a whole row under the same key columns. The caller can parse their values in bulk.
  struct Puts {
    std::string key_names;
    std::string lines;  // each row's values
    std::size_t count = 0;
    std::size_t first_end = 0;  // in Buffered::operations
    std::size_t last_at = 0;
  };

  struct Buffered {
    Members message;
    std::string operations;  // a JSON array without its end
    std::optional<Puts> puts;
  };

  void append_fields(const Table& table, std::span<const Field> fields, std::string& out);
  void send_buffered();
  void take_remote_reports(JsonValue reports);

  Channel channel_;
  Atomicity atomicity_;
  bool decodes_;
  std::map<std::string, ColumnDecoder> decoders_;  // by table, as the caller last listed its columns
  std::string key_;
  std::string values_;
  std::map<std::string, Buffered> buffered_;  // by table; the operations of a transaction come from one partition
};

}  // namespace sluice::mirror
