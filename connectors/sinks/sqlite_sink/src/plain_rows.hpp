// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "load.hpp"

namespace sluice::sqlite {

// The modes `insert` and `upsert`. It commits each batch together with its offset.
class PlainRows {
 public:
  // The arguments outlive this object.
  PlainRows(Target& target, const Settings& settings, const Context& context)
      : target_(target), settings_(settings), context_(context), connector_(context.connector_key()), misfits_(context) {}

  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next);
  void write(const Batch& batch, WriteResult& result);
  void write_blocks(const BlockBatch& batch, BlockResult& result);
  // The action `load_commit`.
  [[nodiscard]] std::string commit_load(std::string_view arguments);

 private:
  // Writes the rows from the given offset on, and returns their number.
  using Work = std::function<std::uint64_t(std::uint64_t stored_next)>;

  // Returns the error if a row is at fault.
  [[nodiscard]] std::optional<Outcome> transact(const Batch& batch, std::uint64_t next, const Work& work);
  void in_savepoint(const std::function<void()>& work);
  [[nodiscard]] RowWriter& writer_for(const Batch& batch, const Record& record);
  template <typename Partition>
  [[nodiscard]] std::string offset_key(const Partition& part) const;
  [[nodiscard]] std::optional<std::uint64_t> stored_offset(const std::string& key);

  Target& target_;
  const Settings& settings_;
  const Context& context_;
  const std::string connector_;
  std::string cluster_;
  values::MisfitReport misfits_;
  Load load_{target_, settings_, connector_};
  std::optional<WriteRules> load_rules_;
  std::map<std::string, RowWriter> writers_;  // of the transaction, by table in lower case
};

}  // namespace sluice::sqlite
