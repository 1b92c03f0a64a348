// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/batched_reads.hpp"

#include <new>

namespace sluice::postgres {
namespace {

constexpr std::size_t kQueuedRowsMax = 1024;
constexpr std::size_t kStoredResultBytesMax = 4U << 20U;

// Returns the added bytes.
std::size_t append_result_row(const Rows& row, Rows& rows) {
  const std::size_t before = rows ? PQresultMemorySize(rows.get()) : 0;
  if (!rows) rows = Rows(PQcopyResult(row.get(), PG_COPYRES_ATTRS));
  if (!rows) throw std::bad_alloc();
  const int number = rows.size();
  for (int i = 0; i < PQnfields(row.get()); ++i) {
    const int length = row.is_null(0, i) ? -1 : PQgetlength(row.get(), 0, i);
    if (PQsetvalue(rows.get(), number, i, PQgetvalue(row.get(), 0, i), length) == 0) throw std::bad_alloc();
  }
  return PQresultMemorySize(rows.get()) - before;
}

}  // namespace

std::string BatchedReads::respond(const Context& context, const ActionRequest& request, const compare::Respond& respond_to_one) {
  if (!compare::is_batch(request)) return respond_to_one(request);
  set_up_once(Workload::kAction);
  set_up_once(Workload::kCatalog);  // a locked table delays the others only briefly
  const auto start = [&](const ActionRequest& one) {
    may_postpone_ = true;
    return respond_to_one(one);
  };
  return compare::respond_to_batch(context, request, start, [this] { send_queued(); });
}

void BatchedReads::set_up_once(Workload workload) {
  if (!workloads_.contains(workload)) sql_.set_up(workload);
  workloads_.insert(workload);
}

const Rows* BatchedReads::find_result(Statement statement) {
  if (!may_postpone_) return nullptr;
  const auto found = results_.find(statement);
  if (found == results_.end() && stored_bytes_ < kStoredResultBytesMax) {
    queued_.insert(std::move(statement));
    throw compare::Postponed();
  }
  may_postpone_ = found != results_.end() && found->second;
  if (!may_postpone_) return nullptr;
  found->second.check();
  return &found->second;
}

// Each statement is its own transaction, so the session never holds one table's lock while it waits for another's.
void BatchedReads::send_queued() {
  Rows rows;  // of the statement that is arriving
  bool is_complete = true;
  for (const Statement& statement : std::exchange(queued_, {})) {
    sql_.enqueue(statement.first, statement.second, [&, statement](const Rows& end) {
      const Rows received = std::exchange(rows, Rows());
      const Rows& result = received && end.status() == PGRES_TUPLES_OK ? received : end;
      results_.emplace(statement, std::exchange(is_complete, true) ? result : Rows());
    });
    sql_.enqueue_sync();
  }
  sql_.drain([&](const Rows& row) {
    is_complete = stored_bytes_ < kStoredResultBytesMax;
    if (is_complete) stored_bytes_ += append_result_row(row, rows);
  });
}

Rows BatchedReads::query(const std::string& sql, const Connection::Parameters& parameters) {
  const Rows* const stored = find_result({sql, parameters});
  return stored != nullptr ? *stored : sql_.query(sql, parameters);
}

void BatchedReads::stream(const std::string& sql, const Connection::Parameters& parameters, std::size_t expected_rows,
                          const RowVisitor& visit) {
  if (expected_rows > kQueuedRowsMax) may_postpone_ = false;
  if (const Rows* const stored = find_result({sql, parameters})) {
    for (int i = 0; i < stored->size(); ++i) visit(*stored, i);
    return;
  }
  sql_.stream(sql, parameters);
  Rows row = sql_.next_result();
  for (; row.status() == PGRES_SINGLE_TUPLE; row = sql_.next_result()) visit(row, 0);
  sql_.finish();  // the connection stays usable after an error
  row.check();
}

}  // namespace sluice::postgres
