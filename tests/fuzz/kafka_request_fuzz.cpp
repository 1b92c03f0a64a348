// SPDX-License-Identifier: Apache-2.0
// The Kafka listener's decoders. The input is a request without its size, and also a record batch whose envelope is made valid.
#include <cstdlib>

#include <isa-l/crc.h>

#include "core/entry/batch.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/consumer_group_heartbeat.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/describe_acls.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/describe_client_quotas.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/describe_delegation_token.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/describe_user_scram_credentials.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/list_partition_reassignments.hpp"
#include "runtime/modules/kafka_api/protocol/messages/add_offsets_to_txn.hpp"
#include "runtime/modules/kafka_api/protocol/messages/add_partitions_to_txn.hpp"
#include "runtime/modules/kafka_api/protocol/messages/alter_configs.hpp"
#include "runtime/modules/kafka_api/protocol/messages/api_versions.hpp"
#include "runtime/modules/kafka_api/protocol/messages/create_partitions.hpp"
#include "runtime/modules/kafka_api/protocol/messages/create_topics.hpp"
#include "runtime/modules/kafka_api/protocol/messages/delete_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/delete_records.hpp"
#include "runtime/modules/kafka_api/protocol/messages/delete_topics.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_cluster.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_configs.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_log_dirs.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_producers.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_quorum.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_topic_partitions.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_transactions.hpp"
#include "runtime/modules/kafka_api/protocol/messages/end_txn.hpp"
#include "runtime/modules/kafka_api/protocol/messages/fetch.hpp"
#include "runtime/modules/kafka_api/protocol/messages/find_coordinator.hpp"
#include "runtime/modules/kafka_api/protocol/messages/heartbeat.hpp"
#include "runtime/modules/kafka_api/protocol/messages/incremental_alter_configs.hpp"
#include "runtime/modules/kafka_api/protocol/messages/init_producer_id.hpp"
#include "runtime/modules/kafka_api/protocol/messages/join_group.hpp"
#include "runtime/modules/kafka_api/protocol/messages/leave_group.hpp"
#include "runtime/modules/kafka_api/protocol/messages/list_config_resources.hpp"
#include "runtime/modules/kafka_api/protocol/messages/list_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/list_offsets.hpp"
#include "runtime/modules/kafka_api/protocol/messages/list_transactions.hpp"
#include "runtime/modules/kafka_api/protocol/messages/metadata.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_commit.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_delete.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_fetch.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_for_leader_epoch.hpp"
#include "runtime/modules/kafka_api/protocol/messages/produce.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sasl_authenticate.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sasl_handshake.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sync_group.hpp"
#include "runtime/modules/kafka_api/protocol/messages/txn_offset_commit.hpp"
#include "runtime/modules/kafka_api/protocol/record_batch.hpp"
#include "runtime/modules/kafka_api/protocol/wire.hpp"

namespace sluice::kafka_api {
namespace {

template <typename Request>
ByteVector encode_body(const Request& request, std::int16_t version) {
  const bool flexible = version >= Request::kApi.first_flexible;
  ByteVector out(flexible ? 1 : 0);  // the header's tagged fields
  Writer(out, version, flexible)(request);
  return out;
}

template <typename Request>
void check_request(RequestHeader header) {
  if (header.key != Request::kApi.key || header.version < Request::kApi.first || header.version > Request::kApi.last) return;
  const auto request = decode_request<Request>(header);
  if (!request) return;
  const ByteVector encoded = encode_body(*request, header.version);
  header.rest = encoded;
  const auto again = decode_request<Request>(header);
  if (!again || encode_body(*again, header.version) != encoded) std::abort();
}

template <typename... Requests>
void check_requests(const RequestHeader& header) {
  (check_request<Requests>(header), ...);
}

// Stores the batch and fetches it again. A batch that was kept must have the same records whether it is forwarded or converted.
// NOLINTNEXTLINE(misc-no-recursion): the second call gets a converted batch.
ByteVector refetch(ProducedBatch batch) {
  entry::EntryStamp stamp{};
  stamp.op = Op(1);
  entry::EntryDraft draft = batch.kept ? *std::move(batch.kept) : std::move(batch.records).release().records.finish().value();
  const entry::SharedEntry stored = std::move(draft).stamp(stamp);
  const entry::BatchView view = entry::BatchView::parse(entry::EntryView::verify(stored.view.bytes()).value()).value();
  client::ReadResult read{.next = view.next_offset()};
  for (const entry::PositionedRecord record : view) read.records.push_back({record.offset, record.timestamp, record.record});
  ByteVector out;
  if (encode_batches(out, Offset(0), read, {.bytes_max = SIZE_MAX}) != read.next) std::abort();
  if (batch.kept) {
    ByteVector forwarded;
    if (forward_batches(forwarded, {&stored, 1}, {}) != 1 || refetch(decode_batch(forwarded, {}).value()) != out) std::abort();
  }
  return out;
}

// The first two bytes choose the codec and the record count.
void check_batch(Bytes input) {
  if (input.size() < 2) return;
  ByteVector bytes(61);
  bytes.insert(bytes.end(), input.begin() + 2, input.end());
  const auto count = static_cast<std::int32_t>(input[1]);
  store_be(&bytes[8], narrow<std::int32_t>(bytes.size() - 12));
  bytes[16] = std::byte{2};
  bytes[22] = input[0];
  store_be(&bytes[23], count - 1);
  store_be(&bytes[57], count);
  store_be(&bytes[17], ~crc32_iscsi(reinterpret_cast<unsigned char*>(&bytes[21]), narrow<int>(bytes.size() - 21), UINT32_MAX));
  auto batch = decode_batch(bytes, {.keeps_zstd = true});
  if (!batch) return;
  const ByteVector fetched = refetch(*std::move(batch));
  ByteVector compressed = fetched;
  compress_batches(compressed, static_cast<KafkaCodec>(input.size() % 5));
  if (refetch(decode_batch(compressed, {.keeps_zstd = true}).value()) != fetched) std::abort();
}

}  // namespace
}  // namespace sluice::kafka_api

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {  // NOLINT(readability-identifier-naming)
  using namespace sluice::kafka_api;
  const sluice::Bytes input(reinterpret_cast<const std::byte*>(data), size);
  if (const auto header = decode_request_header(input))
    check_requests<AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, TxnOffsetCommitRequest, AlterConfigsRequest,
                   ApiVersionsRequest, ConsumerGroupHeartbeatRequest, CreatePartitionsRequest, CreateTopicsRequest, DeleteGroupsRequest,
                   DeleteRecordsRequest, DeleteTopicsRequest, DescribeAclsRequest, DescribeClientQuotasRequest, DescribeClusterRequest,
                   DescribeConfigsRequest, DescribeDelegationTokenRequest, DescribeGroupsRequest, DescribeLogDirsRequest,
                   DescribeProducersRequest, DescribeQuorumRequest, DescribeTopicPartitionsRequest, DescribeTransactionsRequest,
                   DescribeUserScramCredentialsRequest, FetchRequest, FindCoordinatorRequest, HeartbeatRequest,
                   IncrementalAlterConfigsRequest, InitProducerIdRequest, JoinGroupRequest, LeaveGroupRequest, ListConfigResourcesRequest,
                   ListGroupsRequest, ListOffsetsRequest, ListPartitionReassignmentsRequest, ListTransactionsRequest, MetadataRequest,
                   OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest, OffsetForLeaderEpochRequest, ProduceRequest,
                   SaslAuthenticateRequest, SaslHandshakeRequest, SyncGroupRequest>(*header);
  check_batch(input);
  [[maybe_unused]] const auto unchecked = decode_batch(input, {});
  return 0;
}
