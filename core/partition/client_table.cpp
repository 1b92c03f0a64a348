// SPDX-License-Identifier: Apache-2.0
#include "core/partition/client_table.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "core/base/mutation.hpp"
#include "core/partition/errc.hpp"

namespace sluice::partition {
namespace {

std::unexpected<Error> malformed_clients(std::string_view what) {
  return fail(Errc::kMalformed, fmt::format("partition checkpoint: {}", what));
}

// In a checkpoint a refusal is its place here, from 1. New ones go to the end.
constexpr std::array kRefusals = {Errc::kFenced,        Errc::kUnknownGroup,
                                  Errc::kUnknownSource, Errc::kCommitBackwards,
                                  Errc::kBeyondEnd,     Errc::kAccountingMismatch,
                                  Errc::kTrimBackwards, Errc::kStateSequence,
                                  Errc::kInvalidName,   Errc::kLimit};

void encode_result(ByteWriter& writer, const RequestOutcome& outcome) {
  writer.put(outcome.epoch.value());
  const auto place = outcome.refused ? std::ranges::find(kRefusals, *outcome.refused) - kRefusals.begin() + 1 : 0;
  writer.put(narrow<std::uint8_t>(place));
}

bool decode_result(ByteReader& reader, RequestOutcome& outcome) {
  const auto epoch = reader.get<std::uint64_t>();
  const auto refusal = reader.get<std::uint8_t>();
  if (!refusal || *refusal > kRefusals.size() || (*refusal != 0 && *epoch != 0)) return false;
  outcome.epoch = Epoch(*epoch);
  if (*refusal != 0) outcome.refused = kRefusals.at(*refusal - 1U);
  return true;
}

std::optional<RequestOutcome> decode_outcome(ByteReader& reader, bool results) {
  const auto request = reader.get<std::uint64_t>();
  const auto checksum = reader.get_u128();
  const auto op = reader.get<std::uint64_t>();
  const auto base = reader.get<std::uint64_t>();
  const auto next = reader.get<std::uint64_t>();
  if (!next) return std::nullopt;
  RequestOutcome outcome{RequestNumber(*request), *checksum, Op(*op), Offset(*base), Offset(*next)};
  if (results && !decode_result(reader, outcome)) return std::nullopt;
  return outcome;
}

// Ascending requests and ops, up to the client's newest.
bool may_follow(const RequestOutcome& outcome, const ClientTable::Client& client) {
  const bool ascending = client.outcomes.empty()
                             ? outcome.request.value() != 0 && outcome.op.value() != 0
                             : client.outcomes.back().request < outcome.request && client.outcomes.back().op < outcome.op;
  return ascending && outcome.request <= client.last && outcome.op <= client.newest_op && outcome.base_offset <= outcome.next_offset;
}

Result<std::pair<ClientId, ClientTable::Client>> decode_client(ByteReader& reader, bool results, Op last_op, Offset next_offset) {
  const auto id = reader.get_u128();
  const auto last = reader.get<std::uint64_t>();
  const auto newest_op = reader.get<std::uint64_t>();
  const auto count = reader.get<std::uint8_t>();
  if (!count || *count > kOutcomesPerClientMax || *newest_op == 0 || Op(*newest_op) > last_op) {
    return malformed_clients("a client is damaged or truncated");
  }
  std::pair out(*id, ClientTable::Client{RequestNumber(*last), Op(*newest_op), {}});
  for (std::uint8_t i = 0; i < *count; ++i) {
    const auto outcome = decode_outcome(reader, results);
    if (!outcome || !may_follow(*outcome, out.second) || outcome->next_offset > next_offset) {
      return malformed_clients("the outcome of a client's request is damaged or truncated");
    }
    out.second.outcomes.push_back(*outcome);
  }
  return out;
}

}  // namespace

Errc refusal_of(const Error& error) {
  const auto found = std::ranges::find_if(kRefusals, [&](Errc code) { return error.is(code); });
  SLUICE_ASSERT(found != kRefusals.end(), "no op is refused with {}", error.code());
  return *found;
}

Result<std::optional<RequestOutcome>> ClientTable::judge(ClientId client, RequestNumber request, U128 body_checksum) const {
  const Client* known = find(client);
  if (known == nullptr && request != RequestNumber(1) && !SLUICE_MUTATED(kUnknownProducerTaken)) {
    return fail(Errc::kProducerUnknown,
                fmt::format("producer {} sent request {} but is unknown to this partition", to_hex(client), request));
  }
  if (known != nullptr && request <= known->last && SLUICE_MUTATED(kRequestTakenTwice)) return std::nullopt;
  const RequestNumber next = known == nullptr ? RequestNumber(1) : known->last.next();
  if (request == next || (request > next && SLUICE_MUTATED(kRequestGapTaken))) return std::nullopt;
  if (request > next || request.value() == 0) {
    return fail(Errc::kOutOfSequence, fmt::format("producer {} sent request {}, the next one is {}", to_hex(client), request, next));
  }
  const RequestOutcome* first = outcome({client, request});
  if (first == nullptr) {
    return fail(Errc::kDuplicateNoResult,
                fmt::format("producer {} sent request {} before, its last one is {}", to_hex(client), request, known->last));
  }
  if (first->body_checksum != body_checksum && !SLUICE_MUTATED(kRequestReuseTaken)) {
    return fail(Errc::kRequestReuse,
                fmt::format("producer {} sent different records as request {}, which is op {}", to_hex(client), request, first->op));
  }
  if (first->refused && !SLUICE_MUTATED(kRefusedRequestTaken)) {
    return fail(*first->refused,
                fmt::format("producer {} sent request {} before, which was refused as op {}", to_hex(client), request, first->op));
  }
  return *first;
}

void ClientTable::record(ClientId client, const RequestOutcome& outcome) {
  if (!clients_.contains(client) && clients_.size() >= kClientsMax) forget_oldest();
  Client& known = clients_[client];
  known.newest_op = outcome.op;
  if (outcome.request <= known.last) return;
  known.last = outcome.request;
  if (known.outcomes.size() == kOutcomesPerClientMax) known.outcomes.erase(known.outcomes.begin());
  known.outcomes.push_back(outcome);
}

void ClientTable::forget_oldest() {
  clients_.erase(std::ranges::min_element(clients_, {}, [](const auto& item) { return item.second.newest_op; }));
}

const ClientTable::Client* ClientTable::find(ClientId client) const {
  const auto found = clients_.find(client);
  return found == clients_.end() ? nullptr : &found->second;
}

const RequestOutcome* ClientTable::outcome(RequestId request) const {
  const Client* client = find(request.client);
  if (client == nullptr) return nullptr;
  const auto found = std::ranges::find(client->outcomes, request.number, &RequestOutcome::request);
  return found == client->outcomes.end() ? nullptr : &*found;
}

bool ClientTable::has_results() const {
  const auto says_more = [](const RequestOutcome& outcome) { return outcome.epoch != Epoch{} || outcome.refused; };
  return std::ranges::any_of(clients_, [&](const auto& item) { return std::ranges::any_of(item.second.outcomes, says_more); });
}

void ClientTable::encode(ByteWriter& writer, bool results) const {
  if (SLUICE_MUTATED(kVsrClientsLeftOut)) {
    writer.put(std::uint32_t{0});
    return;
  }
  writer.put(narrow<std::uint32_t>(clients_.size()));
  for (const auto& [id, client] : clients_) {
    writer.put(id);
    writer.put(client.last.value());
    writer.put(client.newest_op.value());
    writer.put(narrow<std::uint8_t>(client.outcomes.size()));
    for (const RequestOutcome& outcome : client.outcomes) {
      writer.put(outcome.request.value());
      writer.put(outcome.body_checksum);
      writer.put(outcome.op.value());
      writer.put(outcome.base_offset.value());
      writer.put(outcome.next_offset.value());
      if (results) encode_result(writer, outcome);
    }
  }
}

Result<ClientTable> ClientTable::decode(ByteReader& reader, bool results, Op last_op, Offset next_offset) {
  const auto count = reader.get<std::uint32_t>();
  if (!count || *count > kClientsMax) return malformed_clients("truncated, or more clients than are allowed");
  ClientTable table;
  for (std::uint32_t i = 0; i < *count; ++i) {
    SLUICE_TRY(auto client, decode_client(reader, results, last_op, next_offset));
    if (!table.clients_.empty() && table.clients_.rbegin()->first >= client.first) return malformed_clients("clients are out of order");
    table.clients_.insert(std::move(client));
  }
  return table;
}

}  // namespace sluice::partition
