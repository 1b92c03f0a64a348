// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/execute.hpp"

#include "core/bus/errc.hpp"

namespace sluice::node {
namespace {

std::unexpected<Error> unsupported(const PrimaryRequest& request) {
  return fail(bus::Errc::kBadMessage,
              fmt::format("group {} cannot execute this request of kind {}", request.group, static_cast<int>(request.kind)));
}

void execute_append(PartitionHost& host, const PrimaryRequest& request, Completion<Committed> done) {
  const auto entry = entry::EntryView::verify(request.body.bytes);
  if (!entry) return done(fail(entry.error()));
  const bool is_imported_gap = entry->header().kind == entry::EntryKind::kGap && entry->header().has(entry::flag::kImported);
  if ((entry->header().kind != entry::EntryKind::kMessages && !is_imported_gap) || !request.number) return done(unsupported(request));
  std::optional<SourceClaim> source = request.source;
  if (const Bytes section = entry->body().subspan(entry->header().messages_bytes); source && !section.empty()) {
    const auto envelope = partition::decode_envelope(section);
    if (!envelope) return done(fail(envelope.error()));
    source->base_sequence = envelope->base_sequence;
  }
  auto draft = entry::EntryDraft::copy_of(*entry);
  draft.set_request(request.number->client, request.number->number);
  host.append({std::move(draft), std::move(source)}, [done = std::move(done)](Result<Proposed> result) mutable {
    if (!result) return done(fail(std::move(result).error()));
    done(Committed{.entry = *result});
  });
}

}  // namespace

PrimaryRequest to_request(AppendRequest append) {
  PrimaryRequest request{.kind = RequestKind::kAppend, .source = std::move(append.source)};
  if (const auto& header = append.draft.header(); header.has(entry::flag::kHasClient)) request.number = {header.client, header.request};
  entry::EntryStamp placeholder{};
  placeholder.op = Op(1);
  if (append.draft.header().has(entry::flag::kImported)) placeholder.base_offset = append.draft.header().base_offset;
  const entry::SharedEntry entry = std::move(append.draft).stamp(placeholder);
  request.body = {entry.view.bytes(), entry.owner};
  return request;
}

void execute(PartitionHost& host, const PrimaryRequest& request, Completion<Committed> done) {
  if (request.kind == RequestKind::kAppend) return execute_append(host, request, std::move(done));
  auto reply = [done = std::move(done)](Result<PartitionView> view) mutable {
    if (!view) return done(fail(std::move(view).error()));
    done(Committed{{view->state->last_op(), {}, {}}, view->begun});
  };
  if (request.kind == RequestKind::kPurge) return host.purge(std::move(reply));
  if (request.kind != RequestKind::kOperation) return reply(unsupported(request));
  const auto op = partition::decode_op(request.body.bytes);
  if (!op) return reply(fail(op.error()));
  host.propose(*op, std::move(reply), request.number);
}

void execute(CatalogHost& host, const PrimaryRequest& request, Completion<Committed> done) {
  if (request.kind != RequestKind::kCommand) return done(unsupported(request));
  auto command = metadata::decode_command(request.body.bytes);
  if (!command) return done(fail(command.error()));
  host.propose(*std::move(command), [&host, done = std::move(done)](Result<metadata::Change> change) mutable {
    if (!change) return done(fail(std::move(change).error()));
    done(Committed{.entry = {host.catalog().applied(), {}, {}}});
  });
}

}  // namespace sluice::node
