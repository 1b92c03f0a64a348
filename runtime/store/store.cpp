// SPDX-License-Identifier: Apache-2.0
#include "runtime/store/store.hpp"

#include <utility>

#include "core/client/answer.hpp"

namespace sluice::store {

Result<client::TopicInfo> TopicAdmin::set_retention(const client::TopicName&, const client::RetentionOptions&) {
  return fail(sluice::Errc::kInvalidArgument, "this back end cannot change a topic's retention; use the back end's own tools");
}

Result<client::TopicInfo> TopicAdmin::add_partitions(const client::TopicName&, std::uint32_t) {
  return fail(sluice::Errc::kInvalidArgument, "this back end cannot add partitions; use the back end's own tools");
}

Result<client::TopicInfo> TopicAdmin::configure_topic(const client::TopicName&, const client::TopicOptions&, const client::TopicOptions&) {
  return fail(sluice::Errc::kInvalidArgument, "this back end cannot change a topic's options; use the back end's own tools");
}

Result<std::map<client::TopicName, Incarnation>> TopicAdmin::topic_incarnations() {
  SLUICE_TRY(const auto topics, list_topics());
  std::map<client::TopicName, Incarnation> incarnations;
  for (const client::TopicInfo& topic : topics) incarnations.emplace(topic.name, topic.incarnation);
  return incarnations;
}

void RecordWriter::append_transaction(std::vector<PartitionBatch> batches, Completion<client::AppendResult> done) {
  SLUICE_ASSERT(batches.size() == 1, "this back end has no transactions");
  append_async(batches.front().partition, std::move(batches.front().batch), std::move(done));
}

Result<client::AppendResult> RecordWriter::append(PartitionRef partition, client::AppendBatch batch) {
  return client::Answer<client::AppendResult>::wait(client::kOperationDeadline,
                                                    [&](auto done) { append_async(partition, std::move(batch), std::move(done)); });
}

Result<client::ReadResult> RecordReader::read(PartitionRef partition, const client::ReadRequest& request) {
  const auto start = [&](auto done) { read_async(partition, request, std::move(done)); };
  SLUICE_TRY(auto decode, client::Answer<client::UndecodedRead>::wait(request.wait_max + client::kOperationDeadline, start));
  return decode();
}

Result<client::BegunSource> SourceStateStore::begin_source(PartitionRef partition, const BeginSource& request) {
  return client::Answer<client::BegunSource>::wait(client::kOperationDeadline,
                                                   [&](auto done) { begin_source_async(partition, request, std::move(done)); });
}

}  // namespace sluice::store
