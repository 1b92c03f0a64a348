// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/table.hpp"

namespace sluice::store::kafka {

Table::Row Table::get(const std::string& key) const {
  const std::lock_guard lock(mutex_);
  const auto found = rows_.find(key);
  return found == rows_.end() ? Row{} : found->second;
}

Table::Rows Table::with_prefix(const std::string& prefix, std::size_t bytes_max) const {
  const std::lock_guard lock(mutex_);
  Rows found;
  for (auto row = rows_.lower_bound(prefix); row != rows_.end() && row->first.starts_with(prefix); ++row)
    found[row->first.substr(prefix.size())] = {row->second.value.substr(0, bytes_max), row->second.revision};
  return found;
}

Table::Row Table::oldest(const std::string& prefix) const {
  Row found;
  for (const auto& [key, row] : with_prefix(prefix)) {
    if (found.revision == 0 || row.revision < found.revision) found = row;
  }
  return found;
}

Result<void> Table::sync(std::chrono::milliseconds timeout) const {
  SLUICE_TRY(const auto end, admin_.offset({topic_}, RD_KAFKA_OFFSET_END));
  return await(end, timeout);
}

Result<void> Table::put(const Properties& rows) {
  if (rows.empty()) return {};
  SLUICE_TRY(const auto offset, producer_.put(topic_, rows));
  return offset < 0 ? sync() : await(offset + 1, kRequestTimeout);  // the reply to a resent batch may lack the offset
}

Result<void> Table::await(std::int64_t position, std::chrono::milliseconds timeout) const {
  constexpr std::chrono::milliseconds kSlice{100};
  const auto deadline = Steady::now() + timeout;
  std::unique_lock lock(mutex_);
  while (!advanced_.wait_for(lock, kSlice, [&] { return position_ >= position; })) {
    SLUICE_CHECK(connection_.check());
    if (Steady::now() >= deadline)
      return fail(connection_.error("read to the end of Kafka topic " + topic_, read_error_ ? read_error_ : RD_KAFKA_RESP_ERR__TIMED_OUT));
  }
  return {};
}

void Table::apply(const rd_kafka_message_t& message) {
  const std::lock_guard lock(mutex_);
  const bool at_end = message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
  read_error_ = at_end ? RD_KAFKA_RESP_ERR_NO_ERROR : message.err;
  if (read_error_) return;
  position_ = message.offset + (at_end ? 0 : 1);
  advanced_.notify_all();
  if (at_end) return;
  if (message.len == 0) {
    rows_.erase(std::string(key_of(message)));
  } else {
    rows_[std::string(key_of(message))] = {std::string(value_of(message)), static_cast<std::uint64_t>(position_)};
  }
}

}  // namespace sluice::store::kafka
