// SPDX-License-Identifier: Apache-2.0
#include "elasticsearch_sink.hpp"

#include <sluice/mirror/codes.hpp>

#include "connectors/lib/aws/codes.hpp"

constexpr sluice::Code kElasticsearchSinkCodes[] = {
    {"elasticsearch.incomplete_document", sluice::CodeKind::kInvalidInput,
     "Up to release 0.2: a primary key changed, and the event lacked the row's TOAST values."},
    {"elasticsearch.mapping_not_copied", sluice::CodeKind::kInvalidInput,
     "The server rejects the mapping that a field has in the source's index, for example because it lacks an analyzer."},
    {"elasticsearch.no_key", sluice::CodeKind::kInvalidInput, "`id` is the key, but rows have none, so each becomes a new document."},
    {"elasticsearch.no_routing", sluice::CodeKind::kInvalidInput,
     "A document had a custom routing in its source, which only rows carry. A routed search misses it."},
    {"elasticsearch.rejected", sluice::CodeKind::kInvalidInput,
     "The record cannot be applied to the index. The message gives the reason. A tombstone is rejected in `data_stream` mode, and in "
     "`insert` mode without `id`. A mirror ignores it."},
    {"elasticsearch.retry_order", sluice::CodeKind::kConflict,
     "A retried dead letter may have replaced a newer document. Compare it with the source. The sink prevents that for the last 1,000 "
     "rejected IDs of each partition."},
    {"elasticsearch.unavailable", sluice::CodeKind::kRetry,
     "The index is overloaded, blocked, closed or misconfigured. No record is skipped. A 429, a missing pipeline and rejected credentials "
     "are retried too. The server creates a missing index only if action.auto_create_index allows it, and creates a plain index for a data "
     "stream that has no template. A mirror needs an index for each table, or an alias of one index, with _source enabled and no custom "
     "routing. Topics must differ in more than case. On Elastic Cloud Serverless, a mirror cannot follow a renamed table or a changed "
     "type."},
    {"elasticsearch.unmapped", sluice::CodeKind::kRetry,
     "The user may not read the index, so the sink writes values without mapping their types."},
    {"elasticsearch.untracked", sluice::CodeKind::kRetry,
     "The sink may not use `checkpoint_index`, so a restart forgets the mirror's state."},
};

SLUICE_PLUGIN("elasticsearch_sink", SLUICE_SDK_VERSION, sluice::elasticsearch_sink::ElasticsearchSink);
SLUICE_CODES(kElasticsearchSinkCodes, sluice::kMirrorCodes, sluice::kAwsCodes);
