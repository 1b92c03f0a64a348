// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/ledger.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "core/partition/epoch.hpp"
#include "core/partition/errc.hpp"

namespace sluice::store::kafka {

namespace {

// A remembered request is its partition and client (three numbers), followed by these.
enum RequestField : std::uint8_t { kRequestNumber = 3, kRequestChecksum, kRequestBase, kRequestNext, kRequestFields };

// The highest epoch counter and state sequence of a connector's deleted sources.
std::string retired_key(PartitionRef ref, std::string_view source) {
  return fmt::format("retired/{}/{}", ref.group, partition::key_of(source));
}

Numbers::const_iterator last_request_of(const Numbers& requests, const Ledger::Request& request) {
  for (auto at = requests.begin(); requests.end() - at >= kRequestFields; at += kRequestFields) {
    if (at[0] == request.ref.group.value() && U128{at[1], at[2]} == request.id.client) return at;
  }
  return requests.end();
}

}  // namespace

std::string sources_prefix(PartitionRef ref) {
  return fmt::format("source/{}/", ref.group);
}

std::string Ledger::value(const std::string& key) const {
  for (const Properties* rows : {&changes_, &written_}) {
    if (const auto found = rows->find(key); found != rows->end()) return found->second;
  }
  return table_.get(key).value;
}

void Ledger::put(PartitionRef ref, const std::string& source, const partition::SourcePosition& position) {
  changes_[sources_prefix(ref) + source] = encode_source(position);
}

Result<client::BegunSource> Ledger::begin(PartitionRef ref, const BeginSource& request) {
  SLUICE_TRY(auto source, decode_source(value(sources_prefix(ref) + request.source)));
  SLUICE_TRY(const auto connector, decode_source(value(sources_prefix(ref).append(partition::key_of(request.source)))));
  SLUICE_TRY(const Numbers retired, decode_numbers(value(retired_key(ref, request.source)), 2));
  SLUICE_CHECK(partition::check_placement(request.source, std::max(source.epoch, connector.epoch), request.placement));
  source.epoch = partition::next_epoch(source.epoch == Epoch{} ? Epoch(retired[0]) : source.epoch, request.placement);
  put(ref, request.source, source);
  return client::BegunSource{source.epoch, std::move(source.state), retired[1]};
}

Result<partition::SourcePosition> Ledger::owned(PartitionRef ref, const std::string& source, Epoch epoch) const {
  SLUICE_TRY(auto found, decode_source(value(sources_prefix(ref) + source)));
  if (epoch < found.epoch)
    return fail(client::Errc::kFenced, fmt::format("source '{}' has epoch {}, but epoch {} has taken over", source, epoch, found.epoch));
  if (epoch > found.epoch)
    return fail(partition::Errc::kUnknownSource, fmt::format("source '{}' is not registered in this partition", source));
  return found;
}

Result<void> Ledger::store(PartitionRef ref, const partition::StateEnvelope& envelope) {
  const client::SourceState& state = envelope.state;
  SLUICE_TRY(auto source, owned(ref, state.connector, envelope.epoch));
  if (source.state && state.sequence <= source.state->sequence) {
    return fail(client::Errc::kStateSequence,
                fmt::format("source '{}' sent state {}, but state {} is stored", state.connector, state.sequence, source.state->sequence));
  }
  source.state = state;
  put(ref, state.connector, source);
  return {};
}

Result<void> Ledger::retire(PartitionRef ref, const std::string& source) {
  SLUICE_TRY(const auto found, decode_source(value(sources_prefix(ref) + source)));
  SLUICE_TRY(const Numbers retired, decode_numbers(value(retired_key(ref, source)), 2));
  changes_[retired_key(ref, source)] = encode_numbers(
      {std::max(retired[0], partition::counter_of(found.epoch).value()), std::max(retired[1], found.state ? found.state->sequence : 0)});
  changes_[sources_prefix(ref) + source] = "";
  return {};
}

Result<void> Ledger::forget_split(PartitionRef ref, const client::ForgetSplit& request) {
  const std::string key(partition::key_of(request.source));
  SLUICE_TRY(const auto split, owned(ref, request.source, request.epoch));
  SLUICE_TRY(auto connector, decode_source(value(sources_prefix(ref) + key)));
  SLUICE_CHECK(retire(ref, request.source));
  if (!request.counts || !split.state) return {};
  connector.forgotten.in += split.state->in;
  connector.forgotten.accounting += split.state->accounting;
  put(ref, key, connector);
  return {};
}

Result<void> Ledger::forget_connector(PartitionRef ref, const std::string& connector) {
  for (const auto& [source, row] : table_.with_prefix(sources_prefix(ref))) {
    if (partition::key_of(source) == connector) SLUICE_CHECK(retire(ref, source));
  }
  return {};
}

Result<std::optional<client::AppendResult>> Ledger::find_request(const Request& request) const {
  SLUICE_TRY(const Numbers requests, decode_numbers(value("requests/" + request.node), 0));
  const auto known = last_request_of(requests, request);
  const std::uint64_t last = known == requests.end() ? 0 : known[kRequestNumber];
  const std::uint64_t number = request.id.number.value();
  if (number == last + 1) return std::nullopt;
  const std::string text =
      fmt::format("producer {} sent request {}, and its last one on this worker is {}", to_hex(request.id.client), number, last);
  if (last == 0) return fail(client::Errc::kProducerUnknown, text);
  if (number > last || number == 0) return fail(client::Errc::kOutOfSequence, text);
  if (number < last) return fail(client::Errc::kDuplicateNoResult, text);
  if (known[kRequestChecksum] != request.checksum) return fail(client::Errc::kRequestReuse, text + ", which had other records");
  return client::AppendResult{Offset(known[kRequestBase]), Offset(known[kRequestNext])};
}

Result<void> Ledger::remember_request(const Request& request, client::AppendResult result) {
  SLUICE_TRY(Numbers requests, decode_numbers(value("requests/" + request.node), 0));
  if (const auto known = last_request_of(requests, request); known != requests.end()) requests.erase(known, known + kRequestFields);
  requests.insert(requests.begin(), {request.ref.group.value(), request.id.client.low, request.id.client.high, request.id.number.value(),
                                     request.checksum, result.base_offset.value(), result.next_offset.value()});
  requests.resize(std::min(requests.size(), partition::kClientsMax * kRequestFields));
  changes_["requests/" + request.node] = encode_numbers(requests);
  return {};
}

}  // namespace sluice::store::kafka
