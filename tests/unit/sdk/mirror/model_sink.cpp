// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/sdk/mirror/model_sink.hpp"

#include <algorithm>

namespace sluice::mirror::simulation {
namespace {

template <typename Abi>
Abi abi_of(const std::string& topic, std::uint64_t job) {
  Abi abi{};
  abi.struct_size = sizeof(abi);
  abi.cluster_id_high = job;
  abi.stream = abi_text("main");
  abi.topic = abi_text(topic);
  return abi;
}

}  // namespace

std::multiset<std::string> rows_of(const Database& database, const std::string& table) {
  const auto found = database.tables.find(table);
  if (found == database.tables.end()) return {"no table"};
  std::multiset<std::string> rows;
  for (const auto& [id, row] : found->second.rows) {
    Row restored = row;
    for (const auto& [name, value] : row) {
      auto original = restored.extract(values::original_column(name));
      if (original && value == original.mapped().substr(0, 3) + '"')
        restored[name] = original.mapped();
      else if (original)
        restored[name] += " with a stale original";
    }
    rows.insert(row_json(restored));
  }
  return rows;
}

void ModelSink::stop() {
  mirror_.reset();
  target_.reset();
  assigned_.clear();
  sent_ = committed;
  host.clear_conditions();
  host.clear_tables();
}

void ModelSink::seek_to_start() {
  committed.clear();
  epoch_ += 2;
  stop();
}

void ModelSink::start() {
  if (!mirror_) {
    target_ = std::make_unique<MemoryTarget>(db_);
    mirror_ = std::make_unique<Mirror>(*target_, options, context_);
  }
  for (const auto& [topic, records] : topics_) {
    if (assigned_.contains(topic)) continue;
    auto abi = abi_of<sluice_assignment>(topic, job_);
    abi.committed_next = sent_[topic] = committed[topic];
    abi.epoch = epoch_;
    const Assignment part(abi);
    mirror_->assign({&part, 1});
    assigned_.insert(topic);
  }
}

void ModelSink::deliver(const std::string& topic, std::size_t records_max) {
  start();
  const std::size_t count = std::min(lag(topic), records_max);
  if (count == 0) return;
  std::vector<sluice_record> records(count);
  std::vector<std::vector<Header>> headers(count);
  for (std::size_t i = 0; i < count; ++i) {
    sluice_record& abi = records[i];
    abi.offset = sent_[topic] + i;
    const LogRecord& record = topics_.at(topic)[abi.offset];
    for (const auto& [name, value] : record.headers) headers[i].emplace_back(name, value);
    abi.struct_size = sizeof(abi);
    abi.flags = (record.key ? SLUICE_RECORD_HAS_KEY : 0) | (record.payload ? SLUICE_RECORD_HAS_PAYLOAD : 0);
    if (record.key) abi.key = abi_bytes(*record.key);
    if (record.payload) abi.payload = abi_bytes(*record.payload);
    abi.headers = reinterpret_cast<const sluice_header*>(headers[i].data());
    abi.header_count = static_cast<std::uint32_t>(headers[i].size());
    abi.origin_timestamp_us = 1;
  }
  auto batch = abi_of<sluice_batch>(topic, job_);
  batch.record_stride = sizeof(sluice_record);
  batch.record_count = static_cast<std::uint32_t>(count);
  batch.records = records.data();
  attempted[topic] = std::max(attempted[topic], sent_[topic] + count);
  const Mirror::Accepted accepted = mirror_->accept(Batch(batch));
  sent_[topic] += accepted.end;
  if (!accepted.rejection) return;
  dead_letters.push_back(*accepted.rejection);
  committed[topic] = ++sent_[topic];
}

void ModelSink::checkpoint() {
  start();
  mirror_->checkpoint();
  committed = sent_;
}

void ModelSink::maintain() {
  start();
  host.advance(Duration(11'000));
  while (mirror_->maintain()) {
  }
}

void ModelSink::drain() {
  start();
  for (const auto& [topic, records] : topics_) {
    while (lag(topic) > 0) deliver(topic, SIZE_MAX);
  }
  maintain();
  checkpoint();
}

std::vector<std::string> ModelSink::conditions() const {
  std::vector<std::string> found;
  for (const Condition& condition : host.conditions()) found.push_back(condition.code + ' ' + condition.subject);
  return found;
}

}  // namespace sluice::mirror::simulation
