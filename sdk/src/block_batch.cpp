// SPDX-License-Identifier: Apache-2.0
#include <sluice/blocks/batch.hpp>

#include <sluice/blocks/mixed.hpp>
#include <sluice/outcome.hpp>

namespace sluice {

BlockBatch::BlockBatch(const sluice_batch& abi, const sluice_row_range* ranges) : carriers_(abi), firsts_abi_(abi) {
  for (std::uint32_t i = 0; i < carriers_.size(); ++i) {
    auto block = blocks::Block::parse(carriers_[i].payload_or_empty());
    if (!block || ranges[i].count == 0 || std::uint64_t{ranges[i].first} + ranges[i].count > block->rows())
      throw FatalError("host.contract", "the host passed an invalid row block");
    blocks_.push_back({*std::move(block), ranges[i].first, ranges[i].count, carriers_[i].offset()});
  }
  for (std::uint32_t i = 0; i < size(); ++i) firsts_.push_back(record(i, 0).abi());
  firsts_abi_.records = firsts_.data();
  firsts_abi_.record_stride = sizeof(sluice_record);
}

Record BlockBatch::record(std::uint32_t index, std::uint32_t row) const {
  const BlockRows& rows = blocks_[index];
  blocks::RecordExpander expander(rows.block, rows.first + row);
  expander.next();
  const blocks::Template& shape = expander.shape();
  Expanded& out = expanded_.emplace_back();
  const auto kept = [&](std::string_view text) { return abi_bytes(out.texts.emplace_back(text)); };
  for (std::size_t i = 0; i < shape.headers.size(); ++i)
    out.headers.push_back({abi_text(shape.headers[i].name), kept(expander.header_value(i))});
  sluice_record& abi = out.record;
  abi = carriers_[index].abi();
  abi.struct_size = sizeof abi;
  abi.flags = expander.payload() ? SLUICE_RECORD_HAS_PAYLOAD : 0;
  if (const auto key = expander.key()) {
    abi.flags |= SLUICE_RECORD_HAS_KEY;
    abi.key = kept(*key);
  }
  abi.payload = kept(expander.payload().value_or(""));
  abi.headers = out.headers.data();
  abi.header_count = static_cast<std::uint32_t>(out.headers.size());
  abi.format = shape.format;
  abi.origin_timestamp_us = expander.origin_timestamp_us();
  abi.id_low += row;
  abi.offset += row;
  return Record(abi);
}

}  // namespace sluice
