export * from './abis.js'
export * from './actions.js'
export { replacementMessage, signReplacement } from './replacement.js'
export { type BundleBuilder, bundle, type ChainOrId } from './bundle.js'
export { defaultMaxFee, type MaxTipsOption, TipsTooHighError } from './caps.js'
export { type CertificateSubject, type GetCertificateParameters, type GetCertificateReturnType, getCertificate } from './certificates.js'
export { type AgreedBlock, type Certificate, CertificateError, type Certified, followHandOvers } from './proofs.js'
export { type ProvenReceipt, type ReceiptProof, type Statement, type Trust, type Verified, verifyCertified } from './proofs.js'
export { type PublicActionsSharedSequencer, publicActionsSharedSequencer, type SharedSequencerOptions } from './decorator.js'
export * from './encrypted.js'
export type { EnvelopeSender } from './envelope.js'
export {
  BundleCancelledError,
  type BundleFault,
  BundleExpiryError,
  BundleFormError,
  BundleNotExecutedError,
  BundleNotPendingError,
  RateLimitError,
  SubscriptionError,
  BundlePoolFullError,
  BundleSimulationError,
  BundleUnderpricedError,
  bundleFaults,
  type ChangeFault,
  changeFaults,
  EncryptionKeyError,
  errorClasses,
  InternalNodeError,
  InvalidBundleError,
  InvalidChangeError,
  InvalidRequestError,
  NotBundleSenderError,
  SenderLimitError,
  SequencerUnavailableError,
  SharedSequencerRpcError,
  SimulationBusyError,
  UnknownBundleError,
  WaitForBundleTimeoutError,
  WebSocketRequiredError,
} from './errors.js'
export * from './interop.js'
export { markAddress, markGas, type Unmarked } from './marks.js'
export { gasRefundOf } from './refund.js'
export type { SharedSequencerRpcSchema } from './rpc.js'
export { type SignBundleParameters, type SignBundleReturnType, signBundle } from './sign.js'
export * from './sync/index.js'
export type * from './types.js'
export type { UnsignedAuthorization, UnsignedItem } from './unsigned.js'
export * from './verifier.js'
export * from './void.js'
export * from './wallet.js'
export * from './watch.js'
